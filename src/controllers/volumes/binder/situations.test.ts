/** Tests how claims and volumes converge from states left by users, restores and interrupted leaders. */
import { expect, it, onTestFinished } from 'vitest';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { resources } from '../../../api/types.ts';
import { volumeAnnotations } from '../../../api/volume-binding/facts.ts';
import { harness } from '../../testing/harness.ts';
import { freezeCache } from '../../testing/late-cache.ts';
import { volumeBinderController } from './controller.ts';

const { persistentVolumes: volumes, persistentVolumeClaims: claims } = resources;
const { bindCompleted, boundByController, provisionedBy, selectedNode } = volumeAnnotations;
const key = { namespace: 'default', name: 'data' };
const marked = (...names: string[]) => ({ annotations: Object.fromEntries(names.map((name) => [name, 'yes'])) });

function volume(name: string, spec: PersistentVolume['spec'] = {}, metadata = {}, phase = 'Available') {
  return {
    metadata: { name, ...metadata },
    spec: { capacity: { storage: '2Gi' }, accessModes: ['ReadWriteOnce'], ...spec },
    status: { phase },
  } as PersistentVolume;
}

function claim(spec: PersistentVolumeClaim['spec'] = {}, metadata = {}, phase = 'Pending'): PersistentVolumeClaim {
  const request = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '2Gi' } } };
  return { metadata: { ...key, uid: 'now', ...metadata }, spec: { ...request, ...spec }, status: { phase } };
}

const sized = (storage: string) => ({ capacity: { storage } });
const reserved = (uid?: string) => ({ claimRef: { ...key, ...(uid && { uid }) } });
const foreign = { claimRef: { namespace: 'default', name: 'other' } };
const naming = { volumeName: 'a' };
const bound = claim(naming, marked(bindCompleted), 'Bound');
const selector = { matchLabels: { tier: 'fast' } };
const late = { storageClassName: 'late' };
const block = { volumeMode: 'Block' };
const deleting = { persistentVolumeReclaimPolicy: 'Delete' };

function setUp(given: readonly PersistentVolume[]) {
  const h = harness();
  onTestFinished(h.stop);
  const lateClass = { provisioner: 'example.com', volumeBindingMode: 'WaitForFirstConsumer' };
  h.client.seed(resources.storageClasses, { metadata: { name: 'late' }, ...lateClass });
  for (const one of given) h.client.seed(volumes, one);
  /**
   * Runs the binder. Returns the claim's phase and volume, then each volume's phase and the UID of the claim that it is
   * bound to.
   */
  async function outcome(): Promise<string> {
    void volumeBinderController(h.context).run();
    await h.client.idle();
    const { spec, status } = h.client.find<PersistentVolumeClaim>(claims, key) ?? {};
    const others = h.client.all<PersistentVolume>(volumes).map((one) => [one.status?.phase, one.spec?.claimRef?.uid]);
    return [[status?.phase ?? 'none', spec?.volumeName], ...others].map((words) => words.join(' ').trim()).join(', ');
  }
  return { h, outcome };
}

// biome-ignore format: one situation per row
it.each<[string, PersistentVolumeClaim | undefined, PersistentVolume[], string]>([
  ['the smallest volume that fits', claim(), [volume('a', sized('9Gi')), volume('b'), volume('c', sized('1Gi'))], 'Bound b, Available, Bound now, Available'],
  ['a new volume', claim(), [volume('a', {}, {}, 'Pending')], 'Bound a, Bound now'],
  ['a claim restored as Bound without a volume', claim({}, {}, 'Bound'), [], 'Pending'],
  ['a larger volume reserved by name', claim(), [volume('a', { ...sized('9Gi'), ...reserved() }), volume('b')], 'Bound a, Bound now, Available'],
  ['a volume of an earlier claim of that name', claim(), [volume('a', reserved('old'))], 'Pending, Released old'],
  ['a bind that stopped after the volume', claim(), [volume('a', reserved('now'), marked(boundByController))], 'Bound a, Bound now'],
  ['a bind that stopped before the statuses', claim(naming, marked(bindCompleted)), [volume('a', reserved('now'))], 'Bound a, Bound now'],
  ['a selector', claim({ selector }), [volume('a'), volume('b', {}, { labels: selector.matchLabels })], 'Bound b, Available, Bound now'],
  ['a named volume that the selector excludes', claim({ ...naming, selector }), [volume('a')], 'Bound a, Bound now'],
  ['a class that waits for a pod', claim(late), [volume('a', late)], 'Pending, Available'],
  ['a waiting class and a reserved volume', claim(late), [volume('a', { ...late, ...reserved() })], 'Bound a, Bound now'],
  ['a claim that is provisioned on a selected node', claim(late, marked(selectedNode)), [volume('a', late)], 'Pending, Available'],
  ['a named volume that does not exist', claim(naming, {}, 'Bound'), [], 'Pending a'],
  ['a named volume reserved for another claim', claim(naming), [volume('a', foreign)], 'Pending a, Available'],
  ['a named volume that is too small', claim(naming), [volume('a', sized('1Gi'))], 'Pending a, Available'],
  ['a named volume of another class', claim(naming), [volume('a', late)], 'Pending a, Available'],
  ['a named volume with other attributes', claim(naming), [volume('a', { volumeAttributesClassName: 'x' })], 'Pending a, Available'],
  ['a named volume with other access modes', claim({ ...naming, accessModes: ['ReadWriteMany'] }), [volume('a')], 'Pending a, Available'],
  ['a named block volume for a file system', claim(naming), [volume('a', block)], 'Pending a, Available'],
  ['a reserved block volume for a file system', claim(), [volume('a', { ...block, ...reserved() })], 'Pending, Available'],
  ['a block claim', claim(block), [volume('a'), volume('b', block)], 'Bound b, Available, Bound now'],
  ['a volume that is being deleted', claim(), [volume('a', {}, { deletionTimestamp: '2026-01-01T00:00:00Z' })], 'Pending, Available'],
  ['a bound claim without a volume name', claim({}, marked(bindCompleted), 'Bound'), [], 'Lost'],
  ['a bound claim whose volume is gone', bound, [], 'Lost a'],
  ['a bound claim whose volume was restored unbound', bound, [volume('a')], 'Bound a, Bound now'],
  ['a bound claim whose volume names another claim', bound, [volume('a', foreign)], 'Lost a, Available'],
  ['a second volume that the binder gave', bound, [volume('a', reserved('now')), volume('b', reserved('now'), marked(boundByController))], 'Bound a, Bound now, Available'],
  ['a second volume that was provisioned', bound, [volume('a', reserved('now')), volume('b', { ...reserved('now'), ...deleting }, marked(provisionedBy))], 'Bound a, Bound now, Released now'],
  ['a volume whose claim is gone', undefined, [volume('a', reserved('now'), {}, 'Bound')], 'none, Released now'],
  ['a volume that nothing can delete', undefined, [volume('a', { ...reserved('now'), ...deleting }, {}, 'Bound')], 'none, Failed now'],
])('sets the expected binding and phases in this case: %s', async (_, given, all, expected) => {
  const { h, outcome } = setUp(all);
  if (given) h.client.seed(claims, given);
  expect(await outcome()).toBe(expected);
});

it.each([
  ['lacks its claim', undefined],
  ['has an earlier claim of that name', claim({ volumeName: 'gone' }, { uid: 'old' })],
])('does not release a volume while the cache %s', async (_, cached) => {
  const { h, outcome } = setUp([volume('a', { ...reserved('now'), ...deleting })]);
  if (cached) h.client.seed(claims, cached);
  await freezeCache(h, claims);
  h.client.seed(claims, bound);
  expect(await outcome()).toBe('Bound a, Bound now');
});
