import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { LogPipeline } from '../api/log-pipelines/types.ts';
import { ManualClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { metrics } from '../lib/metrics/registry.ts';
import { PipelineStatuses, type StatusApi } from './pipeline-statuses.ts';

it('the total of dropped events sums over nodes, and survives lost replies, restarts and later successful batches', async () => {
  const clock = new ManualClock();
  let pipeline: LogPipeline = { metadata: { namespace: 'shop', name: 'all' }, spec: { output: { type: 'x' } } };
  let writes = 0;
  const api: StatusApi = {
    get: async () => pipeline as never,
    async update(_, object) {
      if (writes++ === 0) throw new Error('conflict');
      pipeline = object as never;
      if (writes === 2) throw new Error('the reply was lost');
      return object;
    },
  };
  // Each iteration simulates a new agent process.
  for (const [node, events] of [
    ['a', 2],
    ['a', 2],
    ['b', 1],
    ['b', 2],
  ] as const) {
    const statuses = new PipelineStatuses({ node, api: () => api, clock, logger: silentLogger });
    statuses.noteDropped(pipeline, { events, reason: 'too old' });
    statuses.note(pipeline, undefined);
    for (let turn = 0; turn < 4; turn++) {
      clock.advance(120_000);
      await setImmediate();
    }
  }
  expect(writes).toBe(4);
  expect(pipeline.status).toMatchObject({ dropped: { events: 4, node: 'b', reason: 'too old' } });
  expect(pipeline.status?.message).toBe('Delivers. Dropped events so far: 4.');
  expect(metrics.text()).toContain('trimast_log_events_dropped_total{namespace="shop",pipeline="all"} 7');
});
