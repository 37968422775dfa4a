/**
 * Maintains the Leases in kube-node-lease, which clients read as node heartbeats. The master that holds a node's
 * session renews its Lease periodically, but only while it hears from the node, so that a dead node does not look
 * alive.
 */
import type { Lease } from '../api/generated/types/coordination-v1.ts';
import { isReason } from '../api/status.ts';
import { resources } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import type { AssignmentSource } from './assignment-source.ts';
import type { LastSeen } from './last-seen.ts';
import { leaseDurationSeconds, leaseRenewIntervalMs } from './limits.ts';

const namespace = 'kube-node-lease';

export interface LeaseRenewerOptions {
  readonly client: ApiClient;
  readonly source: Pick<AssignmentSource, 'node'>;
  readonly lastSeen: LastSeen;
  /** Returns the time between renewals. Default: `leaseRenewIntervalMs`. */
  intervalMs?(): number;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class LeaseRenewer {
  readonly #options: LeaseRenewerOptions;
  /** The Leases as this master last wrote them. Their resourceVersion saves a read. */
  readonly #leases = new Map<string, Lease>();
  #renewing = false;

  constructor(options: LeaseRenewerOptions) {
    this.#options = options;
  }

  /** Renews the Leases of the recently heard nodes. Does nothing while an earlier call is running. Never rejects. */
  async renewAll(nodes: readonly string[]): Promise<void> {
    if (this.#renewing) return;
    this.#renewing = true;
    const { lastSeen } = this.#options;
    const heard = nodes.filter((node) => {
      const ageMs = lastSeen.ageMs(node);
      return ageMs >= 0 && ageMs <= leaseRenewIntervalMs;
    });
    await Promise.all(heard.map((node) => this.renew(node)));
    this.#renewing = false;
  }

  /** Creates or renews the node's Lease. Never rejects: the next `renewAll` retries a failed renewal. */
  async renew(node: string): Promise<void> {
    try {
      const known = this.#leases.get(node);
      this.#leases.set(node, known ? await this.#update(node, known) : await this.#readOrCreate(node));
    } catch (error) {
      // Another master may have renewed or deleted the Lease, so read it again next time.
      this.#leases.delete(node);
      if ((['Conflict', 'NotFound', 'AlreadyExists'] as const).some((reason) => isReason(error, reason))) return;
      // Omit the stack trace for ServiceUnavailable: without a leader it repeats every few seconds, and the cause is
      // logged elsewhere.
      const what = isReason(error, 'ServiceUnavailable') ? { reason: (error as Error).message } : { err: error };
      this.#options.logger.warn({ node, ...what }, "could not renew a node's Lease");
    }
  }

  forget(node: string): void {
    this.#leases.delete(node);
  }

  async #readOrCreate(node: string): Promise<Lease> {
    const { client } = this.#options;
    try {
      return await this.#update(node, await client.get<Lease>(resources.leases, { namespace, name: node }));
    } catch (error) {
      if (!isReason(error, 'NotFound')) throw error;
      const metadata = { namespace, name: node };
      return client.create<Lease>(resources.leases, this.#renewed(node, { metadata }));
    }
  }

  #update(node: string, lease: Lease): Promise<Lease> {
    return this.#options.client.update<Lease>(resources.leases, this.#renewed(node, lease));
  }

  #renewed(node: string, lease: Lease): Lease {
    const { clock, source, intervalMs = () => leaseRenewIntervalMs } = this.#options;
    const uid = source.node(node)?.metadata?.uid;
    const owner = uid && { apiVersion: 'v1', kind: 'Node', name: node, uid };
    return {
      ...lease,
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { ...lease.metadata, ...(owner && { ownerReferences: [owner] }) },
      spec: {
        ...lease.spec,
        holderIdentity: node,
        leaseDurationSeconds: Math.ceil((leaseDurationSeconds * intervalMs()) / leaseRenewIntervalMs),
        // metav1.MicroTime: six digits.
        renewTime: new Date(clock.nowMs()).toISOString().replace('Z', '000Z'),
      },
    };
  }
}
