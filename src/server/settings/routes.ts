/**
 * The routes of `trimast config`. Callers are already restricted to administrators or masters by `machine-routes.ts`.
 */
import type { IncomingMessage } from 'node:http';
import { ApiError } from '../../api/status.ts';
import type { Exchange } from '../../apiserver/http/exchange.ts';
import { readJson } from '../certificates/http-answers.ts';
import type { MasterConfig } from '../config.ts';
import { connect } from '../repair/founding.ts';
import { probeTimeoutMs } from './check-master.ts';
import { type Absence, type Peer, SettingsService, type SettingsServiceOptions } from './settings-service.ts';
import { type ChangeRequest, type CheckRequest, checkPath, localPath } from './types.ts';

const askTimeoutMs = 5_000;
const auditAnnotation = 'trimast.io/settings';

export function createSettingsRoutes(
  options: Omit<SettingsServiceOptions, 'ask'>,
): (exchange: Exchange) => Promise<void> {
  const service = new SettingsService({
    ...options,
    ask: (...question) => askMaster(options.settings.base, ...question),
  });
  const answer = async ({ request, url, context, audit }: Exchange): Promise<object> => {
    if (request.method === 'GET') return url.pathname === localPath ? service.local() : service.describe();
    // The body is read here instead of by the resource API, so that its credentials never reach the audit log.
    const body = await readJson(request as IncomingMessage);
    if (url.pathname === checkPath) return service.check(body as CheckRequest);
    return service.change(body as ChangeRequest, context.user.name, (text) => audit?.annotate(auditAnnotation, text));
  };
  return async (exchange) => exchange.sendJson(200, await answer(exchange));
}

async function askMaster<T>(config: MasterConfig, master: Peer, path: string, body?: object): Promise<T | Absence> {
  if (!master.apiAddress) return 'unreachable';
  const transport = connect(config, master);
  try {
    const request = body ? { method: 'POST', body: JSON.stringify(body) } : { method: 'GET' };
    const answer = await transport.send({ ...request, path, timeoutMs: askTimeoutMs + (body ? probeTimeoutMs : 0) });
    return JSON.parse(answer.toString('utf8')) as T;
  } catch (error) {
    return error instanceof ApiError && error.code === 404 ? 'too-old' : 'unreachable';
  } finally {
    transport.close();
  }
}
