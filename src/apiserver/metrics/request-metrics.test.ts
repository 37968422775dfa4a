import { expect, test } from 'vitest';
import { metrics } from '../../lib/metrics/registry.ts';
import { parseRequestInfo } from '../http/request-info.ts';
import { createTestApi } from '../testing/test-api.ts';
import { beginRequest } from './request-metrics.ts';

test('a method, subresource or dryRun value that a client made up does not become a label', async () => {
  const { api } = await createTestApi();
  const record = (method: string, suffix: string, dryRun = '') => {
    const info = parseRequestInfo(method, `/api/v1/namespaces/default/pods/a${suffix}`, new URLSearchParams());
    beginRequest(api, info, false, dryRun).end(401, 0, 0);
  };
  record('PUT', '/status', 'All');
  record('PUT', '', 'madeup1');
  record('PUT', '/madeup2');
  record('MADEUP3', '');
  const text = metrics.text();
  expect([...new Set(text.match(/madeup\d/gi))]).toEqual([]);
  expect(text).toMatch(/verb="PUT",.*resource="pods",subresource="status",.*dry_run="All",code="401"\} 1/);
  expect(text).toContain('dry_run="invalid",code="401"} 1');
});
