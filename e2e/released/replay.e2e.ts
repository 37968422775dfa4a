/** Replays the transcripts of every release against this version, on one cluster. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cluster, waitFor } from '../support/cluster.ts';
import { isSince, releases } from './releases.ts';
import { replay } from './replay.ts';
import { clusterShape } from './scenario.ts';
import { quickScenarios } from './scenarios/index.ts';

const cluster = new Cluster();

beforeAll(() => cluster.up(...clusterShape));
afterAll(() => cluster.destroy());

// The newest release comes first, because the cluster setting for the older ones stays on.
describe.each(releases.toReversed())('the transcripts of $commit', (release) => {
  beforeAll(async () => {
    if (!release.needsCompatibility) return;
    await cluster.must('config', 'set', 'typedListItems=true');
    await waitFor('the setting to take effect', async () => {
      const { items } = JSON.parse(await cluster.kubectl('get --raw /api/v1/namespaces'));
      return items[0].kind === 'Namespace';
    });
  });

  test.each(quickScenarios.filter(({ since }) => isSince(release.commit, since)))(
    'the $name scenario gives the released output',
    async (scenario) => expect(await replay(release, scenario, cluster.dir)).toBe(''),
    900_000,
  );
});
