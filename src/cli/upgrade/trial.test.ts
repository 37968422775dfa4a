import { beforeEach, expect, test } from 'vitest';
import { backupResources } from '../../api/volume-backups/types.ts';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { knownLevel, levels } from '../../server/cluster-version/levels.ts';
import { readTrial } from '../../server/cluster-version/read-trial.ts';
import { checkRollback } from './check-rollback.ts';
import { finalizeTrial, startTrial } from './trial.ts';

const level = levels.kubernetes137;
const old = { name: 'm1', version: '0.2.0', knownLevel: level, level };
const upgraded = { name: 'm2', version: '0.3.0', knownLevel, level };
const all = (...masters: (typeof old | typeof upgraded)[]) => ({ masters, silent: [] });

let client: FakeApiClient;
beforeEach(() => {
  client = new FakeApiClient();
});

test("a trial records the oldest master's version, and keeps it when the command is repeated", async () => {
  const record = await startTrial(client, all(upgraded, old));
  expect(record).toMatchObject({ fromVersion: '0.2.0', fromLevel: level });
  expect(await startTrial(client, all(upgraded))).toEqual(record);
});

test("no trial starts while a master's version is unknown", async () => {
  await expect(startTrial(client, { masters: [upgraded], silent: ['m1'] })).rejects.toThrow('m1 does not answer');
  expect(await readTrial(client)).toBeUndefined();
});

test.each([
  [all(old), 'm1 runs 0.2.0'],
  [all(upgraded, old), 'm1 runs 0.2.0'],
  [{ masters: [upgraded], silent: ['m1'] }, 'm1 does not answer'],
])('finalizing is refused unless every master runs the new version (%#)', async (survey, problem) => {
  await startTrial(client, all(old));
  await expect(finalizeTrial(client, survey, 0)).rejects.toThrow(problem);
  expect(await checkRollback(client)).toBe('0.2.0');
});

test('a finalization that no leader completes fails, and rules out a rollback and a new trial', async () => {
  await startTrial(client, all(old));
  await expect(finalizeTrial(client, all(upgraded), 0)).rejects.toThrow('begun but not finished');
  await expect(checkRollback(client)).rejects.toThrow('no upgrade is on trial');
  await expect(startTrial(client, all(upgraded))).rejects.toThrow('still being finalized');
});

test('the rollback check names the volume backups and restores that the earlier version would misread', async () => {
  await startTrial(client, all(old));
  for (const phase of ['Running', 'Failed', 'Succeeded'])
    client.seed(backupResources.backups, { metadata: { namespace: 'a', name: phase }, status: { phase } });
  client.seed(backupResources.transfers, { metadata: { name: 'back' }, spec: { restore: {} } });
  const { message } = (await checkRollback(client).catch((error: unknown) => error)) as Error;
  expect(message).toMatch(/a\/Running is being backed up.*a\/Failed failed.*restore back is running/);
  expect(message).not.toContain('Succeeded');
});
