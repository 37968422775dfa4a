import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { ApiError } from '../../../api/status.ts';
import { parseRoute } from '../routes.ts';
import { handleSystemLogs, type SystemLogs, systemLogsOf } from './index.ts';
import { MAX_JOURNAL_BYTES } from './journal.ts';

let folder: string;
let logs: SystemLogs | undefined;
const server = createServer((request, response) => {
  const route = parseRoute(request.url!);
  if (route.kind !== 'systemLogs') throw new Error(`${request.url} is routed to ${route.kind}`);
  handleSystemLogs(logs, route.path, route.query, response).catch((error: ApiError) =>
    response.writeHead(Number(error.code) || 500).end(error.message),
  );
});

const journalctl = `#!/bin/sh
case "$*" in
  --field=*) printf 'agent.service\\nchatty.service\\n';;
  *chatty*) exec cat /dev/zero;;
  *) echo "$@"; echo problem >&2;;
esac
`;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'system-logs-'));
  await mkdir(join(folder, 'log/app'), { recursive: true });
  await writeFile(join(folder, 'log/app/app.log'), 'line\n');
  await writeFile(join(folder, 'log/<b>'), '');
  await writeFile(join(folder, 'outside'), 'private');
  await symlink(join(folder, 'outside'), join(folder, 'log/out'));
  await symlink(join(folder, 'log/app/app.log'), join(folder, 'log/in'));
  execFileSync('mkfifo', [join(folder, 'log/pipe')]);
  await writeFile(join(folder, 'journalctl'), journalctl, { mode: 0o755 });
  await once(server.listen(0, '127.0.0.1'), 'listening');
});
beforeEach(() => {
  logs = { directory: join(folder, 'log'), allowsQuery: true, journalctl: join(folder, 'journalctl') };
});
afterAll(async () => {
  server.close().closeAllConnections();
  await rm(folder, { recursive: true });
});

async function get(path: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/logs${path}`);
  return `${response.status} ${await response.text()}`;
}

test('lists directories with escaped names', async () => {
  expect(await get('/')).toContain('<a href="%3Cb%3E">&#60;b&#62;</a>\n<a href="app/">app/</a>\n');
  expect(await get('/app')).toContain('<a href="app/app.log">');
});

test.each(['/app/app.log', '/in', '/?query=/app/app.log', '/?query=app'])('%s reads the file', async (path) => {
  expect(await get(path)).toBe('200 line\n');
});

test.each(['/out', '/..%2Foutside', '/?query=../outside', '/?query=/out', '/a%00', '/in/x', '/none'])(
  '%s is not found',
  async (path) => {
    expect(await get(path)).toMatch(/^404 /);
  },
);

test.each([
  '/pipe',
  '/app?query=agent',
  '/?query=',
  '/?tailLines=1',
  '/?query=a*',
  '/?query=/in&tailLines=1',
  '/?query=agent&tailLines=100001',
  '/?query=agent&boot=1',
  '/?query=agent&sinceTime=yesterday',
  '/?query=a&query=b&query=c&query=d&query=e',
])('%s is a bad request', async (path) => {
  expect(await get(path)).toMatch(/^400 /);
});

test('passes the options of a query to journalctl, and its errors to the client', async () => {
  expect(await get('/?query=agent&sinceTime=1970-01-01T01:01:00%2B01:00&tailLines=5&boot=-1&pattern=a+b')).toBe(
    '200 --utc --no-pager --output=short-precise --unit=agent --since=@60 --lines=5 --boot=-1 --grep=a b\nproblem\n',
  );
  expect(await get('/?query=out')).toBe('200 \nlog not found for out\n');
});

test('truncates an endless journal', async () => {
  const answer = await get('/?query=chatty');
  expect(answer.length).toBeLessThan(MAX_JOURNAL_BYTES + 100);
  expect(answer.slice(-100)).toContain('truncated');
});

test('serves files but no queries by default, and nothing when it is disabled', async () => {
  logs = systemLogsOf({ systemLogDir: join(folder, 'log') });
  expect(await get('/in')).toBe('200 line\n');
  expect(await get('/?query=agent')).toMatch(/^400 .*enableSystemLogQuery/);
  logs = systemLogsOf({ systemLogDir: join(folder, 'log'), enableSystemLogHandler: false });
  expect(await get('/in')).toMatch(/^404 /);
});
