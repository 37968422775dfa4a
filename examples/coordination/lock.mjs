// A distributed lock. `work(lost, revision)` gets a fencing revision, and a signal that aborts before another client
// can acquire the lock.
import { ask, fencingRevision, withLease } from './lease.mjs';

export function hold(etcd, name, work) {
  return withLease(etcd, async (lease, lost) => {
    const { key } = await ask(etcd.locks, 'Lock', { name: Buffer.from(name), lease }, lost);
    return work(lost, await fencingRevision(etcd, key, lost));
  });
}
