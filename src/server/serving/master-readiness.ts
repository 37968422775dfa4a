/**
 * Runs on the leader and tracks which masters are serving, from Raft's heartbeats and each master's `/readyz`. Every
 * released version provides both signals, and only the leader writes the endpoints, so this works in a cluster of mixed
 * versions.
 */
import { type Health, startHealthCheck } from '../../lb/health-check.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import type { RaftNode } from '../../raft/types.ts';
import type { MemberDirectory } from '../cluster/member-directory.ts';
import { splitAddress } from '../load-config.ts';
import { blockedLimitMs, endpointReadiness } from './endpoint-readiness.ts';

const raftIntervalMs = 250;
/**
 * The interval between readiness checks. A master that stops or crashes closes the connection, and is then checked at
 * once.
 */
const checkIntervalMs = 1_000;
const checkTimeoutMs = 1_000;
/** Excludes the `raft` check, which fails during every election. The `serving` check covers longer failures. */
const checkPath = '/readyz?exclude=raft';
const blockedWarning =
  'a master takes part in Raft, but the leader cannot reach its API port; unless it is starting, check the firewall';

export interface MasterReadiness {
  /** Returns undefined if this leader has no verdict on that master yet. The leader itself is ready by default. */
  isReady(apiAddress: string): boolean | undefined;
  onChange(listener: () => void): void;
}

export interface MasterReadinessOptions {
  readonly memberId: number;
  readonly raft: Pick<RaftNode<unknown>, 'status'>;
  readonly directory: MemberDirectory;
  readonly certificates: Pick<ReloadingCertificates, 'current'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborts when leadership ends. */
  readonly signal: AbortSignal;
}

interface Peer {
  readonly id: number;
  readonly name: string;
  readonly stopCheck: () => void;
  health?: Health;
  inactiveSinceMs?: number | undefined;
  /** Since when the master has been active in Raft with the same `health.state`. */
  steadySinceMs?: number | undefined;
  hasWarned?: boolean;
  ready?: boolean;
}

export class MasterReadinessWatch implements MasterReadiness {
  readonly #options: MasterReadinessOptions;
  /** Keyed by API address. It includes the leader, unless that is the only voter. */
  readonly #peers = new Map<string, Peer>();
  readonly #listeners: (() => void)[] = [];
  #cancelPoll: (() => void) | undefined;

  constructor(options: MasterReadinessOptions) {
    this.#options = options;
    const { directory, signal } = options;
    if (signal.aborted) return;
    const stop = () => {
      this.#cancelPoll?.();
      for (const peer of this.#peers.values()) peer.stopCheck();
    };
    signal.addEventListener('abort', stop, { once: true });
    directory.onChange(() => this.#followMembers(), signal);
    this.#followMembers();
    void this.#pollRaft();
  }

  isReady(apiAddress: string): boolean | undefined {
    const { directory, memberId } = this.#options;
    const verdict = this.#peers.get(apiAddress)?.ready;
    if (!directory.list().some((member) => member.id === memberId && member.apiAddress === apiAddress)) return verdict;
    // The leader has a quorum, so it stays an endpoint if no other master is known to be ready. Otherwise a Service
    // without ready endpoints would fall back to all masters, including dead ones.
    return verdict !== false || ![...this.#peers.values()].some(({ ready }) => ready);
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  #followMembers(): void {
    const { directory, certificates, memberId } = this.#options;
    const all = directory.list().filter(({ learner, apiAddress }) => !learner && apiAddress !== '');
    const voters = all.some(({ id }) => id !== memberId) ? all : [];
    for (const [address, peer] of this.#peers) {
      if (voters.some(({ id, apiAddress }) => id === peer.id && apiAddress === address)) continue;
      peer.stopCheck();
      this.#peers.delete(address);
    }
    for (const { id, name, apiAddress } of voters) {
      if (this.#peers.has(apiAddress)) continue;
      const stopCheck = startHealthCheck({
        ...splitAddress(apiAddress),
        path: checkPath,
        certificates,
        intervalMs: checkIntervalMs,
        timeoutMs: checkTimeoutMs,
        onResult: (health) => {
          if (health.state !== peer.health?.state) peer.steadySinceMs = undefined;
          peer.health = health;
          this.#judge(peer);
        },
      });
      const peer: Peer = { id, name, stopCheck };
      this.#peers.set(apiAddress, peer);
    }
  }

  async #pollRaft(): Promise<void> {
    const { raft, clock, signal, memberId } = this.#options;
    // `status` fails only when Raft has stopped, which also ends the leadership.
    const status = this.#peers.size > 0 ? await raft.status().catch(() => undefined) : undefined;
    if (signal.aborted) return;
    for (const peer of this.#peers.values()) {
      const active = status?.peers.find(({ id }) => id === peer.id)?.active;
      if (active === undefined || peer.id === memberId) continue;
      peer.inactiveSinceMs = active ? undefined : (peer.inactiveSinceMs ?? clock.monotonicMs());
      this.#judge(peer);
    }
    this.#cancelPoll = clock.setTimer(raftIntervalMs, () => void this.#pollRaft());
  }

  #judge(peer: Peer): void {
    const { clock, logger } = this.#options;
    const { name: master, health, inactiveSinceMs } = peer;
    const inactiveMs = inactiveSinceMs === undefined ? undefined : clock.monotonicMs() - inactiveSinceMs;
    peer.steadySinceMs = inactiveMs === undefined ? (peer.steadySinceMs ?? clock.monotonicMs()) : undefined;
    const steadyMs = peer.steadySinceMs === undefined ? 0 : clock.monotonicMs() - peer.steadySinceMs;
    const isBlocked = steadyMs >= blockedLimitMs && (health?.state === 'late' || health?.state === 'unreachable');
    if (isBlocked && !peer.hasWarned) logger.warn({ master, reason: health.reason }, blockedWarning);
    peer.hasWarned = isBlocked;
    const verdict = endpointReadiness({ health, inactiveMs, steadyMs });
    if (!verdict || verdict.ready === peer.ready) return;
    if (!verdict.ready)
      logger.warn(
        { master, reason: verdict.reason },
        'withdrawing a master from the endpoints of the Service default/kubernetes',
      );
    else if (peer.ready === false)
      logger.info({ master }, 'restoring a master to the endpoints of the Service default/kubernetes');
    peer.ready = verdict.ready;
    for (const listener of this.#listeners) listener();
  }
}
