import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { knownLevel, levels } from '../../server/cluster-version/levels.ts';
import { describeError } from '../cli-error.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import type { ReachedCluster } from '../reach/index.ts';
import { checkCluster } from './check-cluster.ts';
import { quotaProblem } from './quota-problem.ts';

const mib = 2 ** 20;
/** A master of release 8b724f9 with 1 GiB of memory, whose quota was 512 MiB. */
const master = {
  ...{ name: 'm1', version: '0.2.0', knownLevel: levels.compressedBatches, level: levels.compressedBatches },
  ...{ stateBytes: 200 * mib, machineMemoryBytes: 1024 * mib },
};

function host(): ReachedCluster & { paths: MachinePaths } {
  const root = mkdtempSync(join(tmpdir(), 'trimast-upgrade-check-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  return { kind: 'machine', paths: new MachinePaths(root), config: { name: 'm2' } } as never;
}

test('a store above the new default quota is a problem, unless the configuration raises the quota', () => {
  expect(quotaProblem(master, {})).toBe(
    'm1 holds 200.0 MiB, but its quota would be 128.0 MiB (the default for its memory)',
  );
  expect(quotaProblem(master, { storeQuotaBytes: 100 * mib })).toContain('100.0 MiB (its storeQuotaBytes)');
  expect(quotaProblem(master, { storeQuotaBytes: 300 * mib })).toBeUndefined();
  expect(quotaProblem({ ...master, stateBytes: 127 * mib }, {})).toBeUndefined();
});

test("without a master's configuration, its store is a problem only if the upgrade changes the default quota", () => {
  expect(quotaProblem(master, undefined)).toContain('unless its master.json sets a higher storeQuotaBytes');
  expect(quotaProblem({ ...master, knownLevel: levels.kubernetes137 }, undefined)).toBeUndefined();
});

test('a store that would be full stops the upgrade, unless the quota is ignored', () => {
  const survey = { masters: [master], silent: [] };
  expect(() => checkCluster(host(), survey, false)).toThrow(/nothing was restarted.*m1 holds.*--ignore-quota/);
  expect(() => checkCluster(host(), survey, true)).not.toThrow();
});

test('a cluster at a feature level that this version does not support stops the command', () => {
  const survey = { masters: [{ ...master, level: knownLevel + 1 }], silent: [] };
  expect(() => checkCluster(host(), survey, true)).toThrow('cannot be rolled back');
});

test.each(['masterConfig', 'agentConfig'] as const)('a %s that this version refuses stops the upgrade', (file) => {
  const reached = host();
  mkdirSync(reached.paths.configDir, { recursive: true });
  writeFileSync(reached.paths[file], '{"dataDir": 7}');
  let message = '';
  try {
    checkCluster(reached, { masters: [], silent: [] }, false);
  } catch (error) {
    message = describeError(error);
  }
  expect(message).toContain('nothing was restarted');
  expect(message).toContain(reached.paths[file]);
});
