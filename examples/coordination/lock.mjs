// A distributed lock. `work(lost, revision)` gets a signal that aborts before the lock can pass on, and a fencing revision.
import { ask, fencingRevision, withLease } from './lease.mjs';

export function hold(etcd, name, work) {
  return withLease(etcd, async (lease, lost) => {
    const { key } = await ask(etcd.locks, 'Lock', { name: Buffer.from(name), lease }, lost);
    return work(lost, await fencingRevision(etcd, key, lost));
  });
}
