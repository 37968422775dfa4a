/** Derives the heartbeat age of nodes from the Lease renewals and status updates that kubelets send. */
import type { Lease } from '../../api/generated/types/coordination-v1.ts';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { InformerSet } from '../../client/informer-set.ts';
import type { ApiClient } from '../../client/types.ts';
import type { Clock } from '../../lib/clock.ts';

const namespace = 'kube-node-lease';
/** The share of the grace period after which a node's silence is checked against the API server. */
const suspectShare = 0.8;

/** Used to confirm a node's silence with the API server, in case the cache is stale. */
export interface LiveLeases {
  readonly client: ApiClient;
  readonly graceMs: number;
}

interface Renewal {
  readonly renewTime: string | undefined;
  readonly seenMs: number;
  /** Whether the API server has confirmed that there is no later renewal. */
  isConfirmed: boolean;
}

/**
 * Measures ages from when a renewal was observed on the local clock, not from the node's timestamp. Leases that exist
 * at startup count as just renewed.
 */
export function nodeLeases(
  informers: InformerSet,
  clock: Clock,
  live?: LiveLeases,
): (nodes: string[]) => Promise<number[]> {
  const renewals = new Map<string, Renewal>();
  const leases = informers.of<Lease>(resources.leases);
  const note = ({ metadata, spec }: Lease) => {
    if (metadata?.namespace !== namespace) return;
    const known = renewals.get(metadata.name!);
    if (known && known.renewTime === spec?.renewTime) return;
    renewals.set(metadata.name!, { renewTime: spec?.renewTime, seenMs: clock.monotonicMs(), isConfirmed: false });
  };
  leases.addHandler({
    add: note,
    update: note,
    delete: ({ metadata }) => {
      if (metadata?.namespace === namespace) renewals.delete(metadata.name!);
    },
  });
  /** When each node's status last showed a new heartbeat. A kubelet may post its status but fail to renew its Lease. */
  const postedMs = new Map<string, number>();
  informers.of<Node>(resources.nodes).addHandler({
    update: (node, old) => {
      if (heartbeatOf(node) !== heartbeatOf(old)) postedMs.set(node.metadata!.name!, clock.monotonicMs());
    },
    delete: ({ metadata }) => void postedMs.delete(metadata!.name!),
  });

  /**
   * Checks all suspect nodes with one list request. A node is not checked again until it has renewed its Lease. If the
   * request fails, no node is declared lost.
   */
  async function confirm(nodes: readonly string[], { client, graceMs }: LiveLeases): Promise<void> {
    const sinceMs = clock.monotonicMs() - suspectShare * graceMs;
    const suspects = nodes
      .flatMap((node) => renewals.get(node) ?? [])
      .filter(({ seenMs, isConfirmed }) => !isConfirmed && seenMs <= sinceMs);
    if (suspects.length === 0) return;
    for (const lease of (await client.list<Lease>(resources.leases, { namespace })).items) note(lease);
    for (const renewal of suspects) renewal.isConfirmed = true;
  }

  return async (nodes) => {
    await leases.synced;
    if (live) await confirm(nodes, live);
    const nowMs = clock.monotonicMs();
    return nodes.map((node) => {
      const seenMs = [renewals.get(node)?.seenMs, postedMs.get(node)].filter((ms) => ms !== undefined);
      return seenMs.length > 0 ? nowMs - Math.max(...seenMs) : -1;
    });
  };
}

function heartbeatOf({ status }: Node): string | undefined {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.lastHeartbeatTime;
}
