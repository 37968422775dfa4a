// Runs a leader election. `work(lost, revision)` runs while this program leads; see lock.mjs for its arguments.
import { ask, fencingRevision, withLease } from './lease.mjs';

export function lead(etcd, name, self, work) {
  return withLease(etcd, async (lease, lost) => {
    const candidate = { name: Buffer.from(name), value: Buffer.from(self), lease };
    const { leader } = await ask(etcd.elections, 'Campaign', candidate, lost);
    return work(lost, await fencingRevision(etcd, leader.key, lost));
  });
}

/** Returns the current leader's name. Rejects if there is no leader. */
export async function leaderOf(etcd, name) {
  const { kv } = await ask(etcd.elections, 'Leader', { name: Buffer.from(name) });
  return kv.value.toString();
}
