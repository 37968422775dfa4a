/** Restarts the agent for an upgrade, so that it runs the newly installed version. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ApiError } from '../../api/status.ts';
import { programState } from '../../lib/process/program.ts';

/** The JSON response, which `trimast upgrade` reads. */
export interface RestartAnswer {
  readonly restarts: boolean;
  /** The version of the running process. `installedVersion` is the one on disk. */
  readonly version: string;
  readonly installedVersion: string;
  /** The process's start time in Unix milliseconds. A different value means that the agent has restarted. */
  readonly beganMs: number;
}

/**
 * POST restarts the agent; with `onlyIfOutdated=true`, only if it is outdated. GET only reports its state. `restart`
 * throws if the agent could not start again. @throws ApiError
 */
export function handleRestart(
  restart: (() => void) | undefined,
  request: Pick<IncomingMessage, 'method'>,
  query: URLSearchParams,
  response: Pick<ServerResponse, 'writeHead'>,
): void {
  if (request.method !== 'POST' && request.method !== 'GET')
    throw new ApiError('MethodNotAllowed', 'a restart must be requested with POST');
  if (!restart) throw new ApiError('BadRequest', 'this node has no agent process of its own to restart');
  const { version, installed, outdated } = programState();
  const restarts = request.method === 'POST' && (outdated || query.get('onlyIfOutdated') !== 'true');
  if (restarts) restartOrRefuse(restart);
  const beganMs = Math.round(performance.timeOrigin);
  const answer: RestartAnswer = { restarts, version, installedVersion: installed, beganMs };
  response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(answer));
}

function restartOrRefuse(restart: () => void): void {
  try {
    restart();
  } catch (error) {
    throw new ApiError('Conflict', `it would not start again: ${(error as Error).message}`, undefined, {
      cause: error,
    });
  }
}
