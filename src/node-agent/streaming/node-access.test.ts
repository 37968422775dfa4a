import { expect, test } from 'vitest';
import { accessTo } from './node-access.ts';
import { parseRoute } from './routes.ts';

test.each([
  ['GET', '/metrics', 'get metrics'],
  ['GET', '/metrics/cadvisor?x=1', 'get metrics'],
  ['GET', '/stats/summary', 'get stats'],
  ['GET', '/pods', 'get pods|proxy'],
  ['GET', '/healthz/ping', 'get healthz|proxy'],
  ['GET', '/configz', 'get configz|proxy'],
  ['GET', '/containerLogs/a/b/c', 'get proxy'],
  ['GET', '/logs/syslog', 'get log'],
  ['GET', '/doctor', 'get proxy'],
  ['GET', '/firewall', 'get proxy'],
  ['POST', '/exec/a/b/c', 'create proxy'],
  ['GET', '/exec/a/b/c', 'create proxy'],
  ['GET', '/portForward/a/b', 'create proxy'],
  ['POST', '/restart', undefined],
  ['GET', '/connect/a/b/80', undefined],
])('%s %s needs %s', (method, url, expected) => {
  const access = accessTo(parseRoute(url), method);
  expect(access && `${access.verb} ${access.subresources.join('|')}`).toBe(expected);
});
