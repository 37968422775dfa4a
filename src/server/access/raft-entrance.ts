/**
 * Makes the Raft port refuse the certificates of removed masters.
 *
 * A lagging replica may not know that a master was added again, and that master may be the leader from which it must
 * learn this. A refusal is therefore a lease: it starts with a read that a quorum has confirmed, and expires unless
 * another such read renews it. A replica that lags, was restored or has no quorum soon stops refusing masters.
 */
import { identities } from '../../apiserver/types.ts';
import type { Clock } from '../../lib/clock.ts';
import type { RevocationSource } from '../../lib/cluster-protocol/revoked-identity.ts';
import type { RaftNode, RemovedPeer } from '../../raft/types.ts';

export const renewEveryMs = 2_000;
export const leaseMs = 6_000;

export function guardRaftPort(
  raft: Pick<RaftNode<unknown>, 'readBarrier' | 'refusePeers'>,
  revoked: RevocationSource,
  clock: Pick<Clock, 'monotonicMs' | 'setTimer'>,
  signal: AbortSignal,
): void {
  const prefix = identities.masterUserPrefix;
  const removed = (): RemovedPeer[] =>
    revoked
      .current()
      .filter(({ name }) => name.startsWith(prefix))
      .map(({ name }) => ({ commonName: name, name: name.slice(prefix.length) }));
  let cancel: (() => void) | undefined;
  const renew = (): void => {
    cancel?.();
    if (signal.aborted) return;
    if (removed().length === 0) {
      raft.refusePeers([], 0);
      return;
    }
    cancel = clock.setTimer(renewEveryMs, renew);
    const endMs = clock.monotonicMs() + leaseMs;
    raft.readBarrier({ signal, timeoutMs: renewEveryMs }).then(
      () => raft.refusePeers(removed(), endMs - clock.monotonicMs()),
      // If the read fails, for example without a quorum, the lease is left to expire.
      () => undefined,
    );
  };
  revoked.onChange(renew);
  signal.addEventListener('abort', () => cancel?.(), { once: true });
  renew();
}
