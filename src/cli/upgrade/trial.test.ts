import { beforeEach, expect, test } from 'vitest';
import { guardedAnnotation, guardResources } from '../../addons/helm/guard.ts';
import { addonResource } from '../../addons/types.ts';
import { ApiError } from '../../api/status.ts';
import { backupResources } from '../../api/volume-backups/types.ts';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { knownLevel, levels } from '../../server/cluster-version/levels.ts';
import { readTrial } from '../../server/cluster-version/read-trial.ts';
import { checkRollback } from './check-rollback.ts';
import type { MasterFacts } from './survey.ts';
import { finalizeTrial, startTrial } from './trial.ts';

const level = levels.kubernetes137;
const old = { name: 'm1', version: '0.2.0', knownLevel: level, level };
const upgraded = { name: 'm2', version: '0.3.0', knownLevel, level };
const all = (...masters: MasterFacts[]) => ({ masters, silent: [] });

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
  expect(await checkRollback(client, all(upgraded))).toBe('0.2.0');
});

test('a finalization that no leader completes fails, and rules out a rollback and a new trial', async () => {
  await startTrial(client, all(old));
  await expect(finalizeTrial(client, all(upgraded), 0)).rejects.toThrow('begun but not finished');
  await expect(checkRollback(client, all(upgraded))).rejects.toThrow('no upgrade is on trial');
  await expect(startTrial(client, all(upgraded))).rejects.toThrow('still being finalized');
});

test('the rollback check names the volume backups and restores that the earlier version would misread', async () => {
  await startTrial(client, all(old));
  for (const phase of ['Running', 'Failed', 'Succeeded'])
    client.seed(backupResources.backups, { metadata: { namespace: 'a', name: phase }, status: { phase } });
  client.seed(backupResources.transfers, { metadata: { name: 'back' }, spec: { restore: {} } });
  const { message } = (await checkRollback(client, all(upgraded)).catch((error: unknown) => error)) as Error;
  expect(message).toMatch(/a\/Running is being backed up.*a\/Failed failed.*restore back is running/);
  expect(message).not.toContain('Succeeded');
});

const seedPolicy = (status: object, spec = {}) =>
  client.seed(backupResources.policies, { metadata: { name: 'default' }, spec, status });
const seedAddon = (name: string, revision: number, spec = {}) =>
  client.seed(addonResource, { metadata: { name }, spec, status: { revision } });
const owned = { cluster: 'c#2', openedBy: 'c#2', owner: 'c#2' };

test.each([
  [{ ...owned, damage: 'pack 1a is missing' }, /is damaged.*Repair/],
  [{ ...owned, owner: 'c#1' }, /belongs to cluster c \(epoch 1\).*take-over/],
  [{ cluster: 'c#2/r', owner: '' }, /belongs to another cluster/],
  [{ ...owned, isInherited: true }, /inherited.*take-over/],
])('the rollback check refuses while expiry in the volume repository is held: %o', async (status, problem) => {
  await startTrial(client, all(old));
  seedPolicy(status);
  await expect(checkRollback(client, all(upgraded))).rejects.toThrow(problem);
});

test('a damaged repository does not hinder a rollback once volume backups are off', async () => {
  await startTrial(client, all(old));
  seedPolicy({ ...owned, damage: 'pack 1a is missing' }, { suspend: true });
  expect(await checkRollback(client, all(upgraded))).toBe('0.2.0');
});

test('the rollback check passes with a healthy repository, but not if its policy cannot be read', async () => {
  await startTrial(client, all(old));
  seedPolicy(owned);
  expect(await checkRollback(client, all(upgraded))).toBe('0.2.0');
  client.intercept = (call) => {
    if (JSON.stringify(call).includes('volumebackuppolicies')) throw new ApiError('Forbidden', 'no access');
  };
  await expect(checkRollback(client, all(upgraded))).rejects.toThrow('no access');
});

test('neither a trial nor the check promises a rollback once a new leader has upgraded an add-on', async () => {
  seedAddon('ingress', 2);
  seedAddon('certificates', 1);
  const problem = /will not manage the add-on ingress.*kubectl patch addon ingress --subresource/;
  const warnings: string[] = [];
  await expect(startTrial(client, all(old, upgraded), (text) => warnings.push(text))).rejects.toThrow(problem);
  expect(warnings.join()).toContain('m2 already runs 0.3.0');
  await expect(startTrial(client, all(old, upgraded))).rejects.toThrow(problem);
  await expect(checkRollback(client, all(upgraded))).rejects.toThrow(problem);
  await client.patch(addonResource, { name: 'ingress' }, 'merge', { status: { revision: 1 } }, 'status');
  expect(await startTrial(client, all(old, upgraded))).toMatchObject({ fromVersion: '0.2.0' });
  expect(await checkRollback(client, all(upgraded))).toBe('0.2.0');
});

test('without a trial, the rollback check advises a restore only if the formats rule a rollback out', async () => {
  expect(await checkRollback(client, all(old, upgraded))).toBe('0.2.0');
  expect(await checkRollback(client, all(upgraded))).toBe('0.2.0');
  await expect(checkRollback(client, { masters: [], silent: ['m1'] })).rejects.toThrow('no master answers');
  const finalized = { ...upgraded, level: levels.version03 };
  await expect(checkRollback(client, all(finalized))).rejects.toThrow(/it was finalized.*restore the backup/);
  seedAddon('helm', 2);
  const { message } = (await checkRollback(client, all(upgraded)).catch((error: unknown) => error)) as Error;
  expect(message).toMatch(/add-on helm.*after the rollback/);
  expect(message).not.toContain('restore the backup');
});

test('the rollback check says how to remove the guards of Helm releases afterwards', async () => {
  await startTrial(client, all(old));
  const annotations = { [guardedAnnotation]: 'a/b' };
  client.seed(guardResources[0]!, { metadata: { name: 'trimast-helm-release-1', annotations } });
  client.seed(guardResources[0]!, { metadata: { name: 'mine' } });
  const warnings: string[] = [];
  await checkRollback(client, all(upgraded), (text) => warnings.push(text));
  expect(warnings).toEqual([expect.stringMatching(/kubectl delete \S+ trimast-helm-release-1"/)]);
});

test('finalizing sets the mark before its request, and takes it back only if the request was refused', async () => {
  await startTrial(client, all(old));
  const steps: string[] = [];
  const mark = async () => {
    steps.push('mark');
    return async () => void steps.push('unmark');
  };
  const stepsWith = async (survey: ReturnType<typeof all>, failure?: Error) => {
    client.intercept = ({ verb }) => {
      if (verb !== 'patch') return;
      steps.push('patch');
      if (failure) throw failure;
    };
    await expect(finalizeTrial(client, survey, 0, mark)).rejects.toThrow();
    return steps.splice(0);
  };
  expect(await stepsWith(all(old, upgraded))).toEqual([]);
  expect(await stepsWith(all(upgraded), new ApiError('Forbidden', 'no'))).toEqual(['mark', 'patch', 'unmark']);
  expect(await stepsWith(all(upgraded), new Error('connection reset'))).toEqual(['mark', 'patch']);
  expect(await stepsWith(all(upgraded))).toEqual(['mark', 'patch']);
  expect(await stepsWith(all(upgraded))).toEqual(['mark']);
});
