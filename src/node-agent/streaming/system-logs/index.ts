/** `/logs/`: the node's log directory, and queries of its journal. */
import type { ServerResponse } from 'node:http';
import { basename } from 'node:path';
import { ApiError } from '../../../api/status.ts';
import { copyLog, listLogs, openLog } from './files.ts';
import { copyJournal, journalUnits } from './journal.ts';
import { parseLogQuery } from './query.ts';

export interface SystemLogs {
  readonly directory: string;
  readonly allowsQuery: boolean;
  readonly journalctl: string;
}

export interface SystemLogSettings {
  readonly enableSystemLogHandler?: boolean;
  readonly enableSystemLogQuery?: boolean;
  readonly systemLogDir?: string;
}

/** Applies kubelet's defaults. Returns undefined if the handler is disabled. */
export function systemLogsOf(settings: SystemLogSettings): SystemLogs | undefined {
  const { enableSystemLogHandler = true, enableSystemLogQuery = false, systemLogDir = '/var/log' } = settings;
  if (!enableSystemLogHandler) return undefined;
  return { directory: systemLogDir, allowsQuery: enableSystemLogQuery, journalctl: 'journalctl' };
}

/** `path` is decoded and relative to `/logs/`. @throws ApiError */
export async function handleSystemLogs(
  logs: SystemLogs | undefined,
  path: string,
  params: URLSearchParams,
  response: ServerResponse,
): Promise<void> {
  if (!logs)
    throw new ApiError(
      'NotFound',
      "system logs are disabled on this node: see enableSystemLogHandler in the agent's configuration",
    );
  const query = parseLogQuery(params);
  if (query && !logs.allowsQuery)
    throw new ApiError(
      'BadRequest',
      "log queries are disabled on this node: set enableSystemLogQuery in the agent's configuration",
    );
  if (query && path !== '')
    throw new ApiError('BadRequest', 'a log query cannot be combined with a path: use /logs/?query=NAME');
  // Log lines are untrusted: a browser must not render them.
  response.setHeader('content-type', 'text/plain; charset=utf-8').setHeader('x-content-type-options', 'nosniff');
  try {
    if (query && 'services' in query) await sendServices(logs, query.services, query.filters, response);
    else await sendPath(logs, query?.file.replace(/^\/+/, '') ?? path, response);
  } catch (error) {
    // Errors are ignored once the client has disconnected.
    if (!response.destroyed) throw error;
  }
  response.end();
}

async function sendPath({ directory }: SystemLogs, path: string, response: ServerResponse): Promise<void> {
  const handle = await openLog(directory, path);
  if (!handle) throw new ApiError('NotFound', `"${path}" was not found in the node's log directory`);
  try {
    if (!(await handle.stat()).isDirectory()) return await copyLog(handle, response);
    const base = path === '' || path.endsWith('/') ? '' : `${encodeURIComponent(basename(path))}/`;
    const listing = await listLogs(handle, base);
    response.setHeader('content-type', 'text/html; charset=utf-8').write(listing);
  } finally {
    await handle.close();
  }
}

async function sendServices(
  { directory, journalctl }: SystemLogs,
  services: readonly string[],
  filters: readonly string[],
  response: ServerResponse,
): Promise<void> {
  const known = await journalUnits(journalctl);
  const units = services.filter((name) => known.has(`${name}.service`) || known.has(name));
  if (units.length > 0) await copyJournal(journalctl, [...units.map((unit) => `--unit=${unit}`), ...filters], response);
  for (const name of services.filter((service) => !units.includes(service))) {
    if (filters.length > 0) response.write(`\n${name} is not in the journal: query its log file without options\n`);
    else if (!(await copyServiceFile(directory, name, response))) response.write(`\nlog not found for ${name}\n`);
  }
}

async function copyServiceFile(directory: string, name: string, response: ServerResponse): Promise<boolean> {
  for (const path of [name, `${name}.log`, `${name}/${name}.log`]) {
    const handle = await openLog(directory, path);
    try {
      if (!handle || !(await handle.stat()).isFile()) continue;
      await copyLog(handle, response);
      return true;
    } finally {
      await handle?.close();
    }
  }
  return false;
}
