/** An upgrade ends the agent, and begins it again as the program that was installed meanwhile. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ApiError } from '../../api/status.ts';
import { programState } from '../../lib/process/program.ts';

/** As JSON; `trimast upgrade` reads it. */
export interface RestartAnswer {
  readonly restarts: boolean;
  /** Of the program that answers, and of the one that is installed. */
  readonly version: string;
  readonly installedVersion: string;
  /** Milliseconds since 1970 by its clock: another value means that it has begun again. */
  readonly beganMs: number;
}

/** POST begins it again, GET only tells. `restart` throws what would keep the agent from starting. @throws ApiError */
export function handleRestart(
  restart: (() => void) | undefined,
  request: Pick<IncomingMessage, 'method'>,
  query: URLSearchParams,
  response: Pick<ServerResponse, 'writeHead'>,
): void {
  if (request.method !== 'POST' && request.method !== 'GET')
    throw new ApiError('MethodNotAllowed', 'a restart is asked for with POST');
  if (!restart) throw new ApiError('BadRequest', 'this node has no agent of its own that could begin again');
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
