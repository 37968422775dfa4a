/**
 * `POST /logEvents/audit` and `/logEvents/event`: receives records for the log pipelines from the masters, one per
 * line. Responds once they are on the node's disk.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ApiError } from '../../api/status.ts';
import { bodyOf } from '../../lib/outgoing/index.ts';
import type { LogRecord } from '../../log-agent/index.ts';

const maxBytes = 32 * 1024 * 1024;

export type MasterEvents = 'audit' | 'event';
export type TakeLogEvents = (kind: MasterEvents, records: readonly LogRecord[]) => Promise<void>;

/** @throws ApiError */
export async function handleLogEvents(
  take: TakeLogEvents | undefined,
  kind: MasterEvents,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (request.method !== 'POST') throw new ApiError('MethodNotAllowed', 'log events must be sent with POST');
  if (!take) throw new ApiError('ServiceUnavailable', 'this node does not ship logs');
  const lines = (await bodyOf(request, maxBytes)).toString().split('\n');
  try {
    await take(
      kind,
      lines.flatMap((line) => (line === '' ? [] : [recordOf(line)])),
    );
  } catch (error) {
    throw new ApiError('ServiceUnavailable', (error as Error).message, undefined, { cause: error });
  }
  response.writeHead(200).end();
}

function recordOf(line: string): LogRecord {
  const { timeNs, ...record } = JSON.parse(line) as Omit<LogRecord, 'timeNs'> & { timeNs: string };
  return { ...record, timeNs: BigInt(timeNs) };
}
