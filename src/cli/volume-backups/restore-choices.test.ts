import { expect, test, vi } from 'vitest';
import { claimObjectsOf } from '../../backup/volumes/claim-objects.ts';
import { planRestores } from '../../backup/volumes/restore-plan.ts';
import { node, stored } from '../../backup/volumes/testing/objects.ts';
import { confirmChoices, warningsOf } from './confirm-choices.ts';
import { claimToCreate } from './saved-objects.ts';

vi.mock('./follow.ts', () => ({ printNote: () => undefined }));

const cluster = { claims: [], volumes: [], pods: [], nodes: [node('n1')] };
const withData = (uid: string, hours: number, dataBytes: number) =>
  stored('a', hours, {
    uid,
    record: { id: 'r', cluster: '', counter: 1, dataBytes, inodes: 0, consistency: 'snapshot' },
  });

test('without confirmation, the backup of a claim that was recreated empty is restored only if its ID is given', async () => {
  const chosen = async (newBytes: number, snapshot?: string) => {
    const backups = [withData('new', 1, newBytes), withData('old', 9, 1000)];
    const { restores } = planRestores({ namespace: 'shop', claims: ['a'], snapshot }, backups, cluster);
    return [(await confirmChoices(restores, backups, { snapshot })).length, warningsOf(restores[0]!, backups).length];
  };
  expect([await chosen(0), await chosen(0, 'a-1'), await chosen(900)]).toEqual([
    [0, 1],
    [1, 0],
    [1, 1],
  ]);
});

test('a deleted claim is recreated with its labels, user annotations and original storage request', () => {
  const annotations = { 'meta.helm.sh/release-name': 'wiki' };
  const metadata = {
    labels: { app: 'wiki' },
    annotations: { ...annotations, 'pv.kubernetes.io/bind-completed': 'yes' },
  };
  const saved = claimObjectsOf({ metadata, spec: { resources: { requests: { storage: '50M' } } } }, undefined);
  const restore = { key: 'shop/a', backup: stored('a', 1, { bytes: 50_003_968 }) };
  const made = claimToCreate(restore, 'pv', 50_003_968, saved);
  expect(made.metadata).toEqual({ namespace: 'shop', name: 'a', labels: { app: 'wiki' }, annotations });
  expect(made.spec?.resources?.requests).toEqual({ storage: '50M' });
  expect(claimToCreate(restore, 'pv', 2 ** 30, saved).spec?.resources?.requests).toEqual({ storage: '1Gi' });
});
