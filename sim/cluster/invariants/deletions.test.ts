import { expect, test } from 'vitest';
import type { Store, WatchEvent } from '../../../src/store/types.ts';
import { History } from '../history.ts';
import type { World } from '../world.ts';
import { checkDeletions } from './deletions.ts';

/** Returns the violations when the collector deletes a dependent after its owner has had these lists of finalizers. */
function collectAfter(finalizerLists: string[][], blockOwnerDeletion: boolean) {
  const violations: string[] = [];
  const history = new History((error) => {
    throw error;
  });
  let deliver: (events: WatchEvent[]) => void;
  const watch = (_: unknown, { onEvents }: { onEvents: typeof deliver }) => {
    deliver = onEvents;
  };
  history.follow({ watch } as unknown as Store);
  const write = (type: string, metadata: { name: string; [field: string]: unknown }) => {
    const value = Buffer.from(JSON.stringify({ kind: 'ConfigMap', metadata: { namespace: 'blue', ...metadata } }));
    const key = `/registry/core/configmaps/blue/${metadata.name}`;
    deliver([{ type, current: { key, value, modRevision: history.revision + 1 } } as unknown as WatchEvent]);
  };
  const requests = { deleters: (key: string) => [key.endsWith('/owner') ? 'user' : 'generic-garbage-collector'] };
  checkDeletions({ history, requests, violation: (name: string) => violations.push(name) } as unknown as World);

  const owner = { name: 'owner', uid: 'owner' };
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', ...owner, blockOwnerDeletion }];
  const dependent = { name: 'dependent', uid: 'dependent', ownerReferences };
  write('put', owner);
  write('put', dependent);
  for (const finalizers of finalizerLists)
    write('put', { ...owner, deletionTimestamp: '2026-01-01T00:00:00Z', finalizers });
  write('delete', dependent);
  return violations;
}

const waiting = ['foregroundDeletion', 'example.com/hold'];
const held = ['example.com/hold'];

test.each([
  ['a blocking dependent of an owner that waits', [waiting], true],
  ['a non-blocking dependent of an owner that has stopped waiting', [waiting, held], false],
])('the deletion invariant lets the collector delete %s', (_, finalizerLists, isBlocking) => {
  expect(collectAfter(finalizerLists, isBlocking)).toEqual([]);
});

test.each([
  ['a dependent of a live owner', [], false],
  ['a dependent of a terminating owner that never waited', [held], false],
  ['a blocking dependent of an owner that has stopped waiting', [waiting, held], true],
])('the deletion invariant is violated when the collector deletes %s', (_, finalizerLists, isBlocking) => {
  expect(collectAfter(finalizerLists, isBlocking)).toEqual(['live owner']);
});
