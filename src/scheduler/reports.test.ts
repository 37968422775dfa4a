import { expect, it } from 'vitest';
import type { Pod } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { FakeApiClient } from '../client/testing/fake-api-client.ts';
import { ManualClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { Reports } from './reports.ts';

const podOf = (name: string, metadata = {}, spec = {}): Pod => ({
  metadata: { namespace: 'default', name, uid: name, ...metadata },
  spec: { containers: [], ...spec },
});

it.each<[string, Pod | undefined, boolean]>([
  ['still waits', podOf('urgent'), true],
  ['is gone', undefined, false],
  ['was replaced', podOf('urgent', { uid: 'later' }), false],
  ['was bound', podOf('urgent', {}, { nodeName: 'b' }), false],
])('deletes a victim only if the preemptor is still pending: the preemptor %s', async (_, stored, isDeleted) => {
  const clock = new ManualClock();
  const client = new FakeApiClient(clock);
  const victim = client.seed(resources.pods, podOf('victim', {}, { nodeName: 'a' }));
  if (stored) client.seed(resources.pods, stored);
  const reports = new Reports({ client, term: 1, signal: new AbortController().signal }, clock, silentLogger);
  expect(await reports.preempt(victim, podOf('urgent'), 'a')).toBe(isDeleted);
  expect(client.calls.some(({ verb }) => verb === 'delete')).toBe(isDeleted);
});
