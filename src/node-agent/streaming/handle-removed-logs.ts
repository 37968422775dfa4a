/**
 * `GET /removedLogs` lists the removed pods whose logs are still on this node, and `/removedLogs/ID/CONTAINER` returns
 * one log. It requires the certificate of a master or of `system:masters`.
 */
import type { ServerResponse } from 'node:http';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { ApiError } from '../../api/status.ts';
import type { RemovedPod } from '../../log-agent/index.ts';
import { parseLogOptions } from './log-options.ts';
import { readRemovedLog } from './removed-log.ts';

export interface RemovedLogPath {
  /** If absent, the request is for the list. */
  readonly id?: string;
  readonly container?: string;
}

/** @throws ApiError */
export async function handleRemovedLogs(
  pods: readonly RemovedPod[],
  { id, container }: RemovedLogPath,
  query: URLSearchParams,
  response: ServerResponse,
): Promise<void> {
  if (id === undefined) {
    const told = pods.map(({ folder: _, ...pod }) => pod);
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(told));
    return;
  }
  const pod = pods.find((one) => one.id === id);
  if (!pod || container === undefined || !pod.containers.includes(container))
    throw new ApiError('NotFound', `this node has no log of container "${container ?? ''}" of the removed pod "${id}"`);
  const options = parseLogOptions(query, Date.now());
  const gone = new AbortController();
  response.once('close', () => gone.abort());
  response.writeHead(200, { 'content-type': 'text/plain' });
  const log = readRemovedLog(join(pod.folder, container), options, gone.signal);
  try {
    await pipeline(Readable.from(log, { objectMode: false }), response);
  } catch (error) {
    if (!gone.signal.aborted) throw error;
  }
}
