// Runs `work(lost, revision)` while holding a distributed lock. `lost` is a signal that aborts when the lease cannot be
// renewed, normally before another client can acquire the lock. `revision` is a fencing token, which protects against a
// holder that was paused for too long to notice.
import { ask, fencingRevision, withLease } from './lease.mjs';

export function hold(etcd, name, work) {
  return withLease(etcd, async (lease, lost) => {
    const { key } = await ask(etcd.locks, 'Lock', { name: Buffer.from(name), lease }, lost);
    return work(lost, await fencingRevision(etcd, key, lost));
  });
}
