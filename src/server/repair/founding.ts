/**
 * A master without data polls the other known masters until it learns whether a cluster exists. If none does, it
 * bootstraps one with them. If one was already bootstrapped without its current disk, it assumes that it has lost its
 * data.
 */
import { readFileSync } from 'node:fs';
import { HttpsTransport } from '../../client/https-transport.ts';
import { nextBackoffMs } from '../../lib/async/backoff.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { Logger } from '../../lib/logger.ts';
import { type KnownEpoch, planFounding, type RaftPeer, type Standing } from '../../raft/index.ts';
import { knownMembers } from '../cluster/member-directory.ts';
import type { MasterConfig, MasterMember } from '../config.ts';
import type { MasterStatus } from '../status.ts';

/** The polling interval while all masters respond. It is short, because a decision is then imminent. */
const shortPauseMs = 50;
const longestPauseMs = 1_000;
export const askTimeoutMs = 2_000;

export type Founding =
  | { readonly type: 'begin'; readonly members: readonly RaftPeer[] }
  /** The masters in `others` report an existing cluster. */
  | { readonly type: 'lost'; readonly others: readonly string[] };

/** The status that a master without data reports at `/debug/status`. */
export interface BlankStatus {
  readonly role: 'blank';
  readonly blank: RaftPeer;
  /** The latest epoch that the master knows. Also reported by a master that has learned that its data is lost. */
  readonly withoutData?: KnownEpoch;
}

/** `onWait` receives the reason for waiting. Returns undefined if the signal aborts. */
export async function awaitFounding(
  config: MasterConfig,
  self: RaftPeer,
  logger: Logger,
  signal: AbortSignal,
  onWait: (reason: string) => void,
): Promise<Founding | undefined> {
  const asked = othersToAsk(config);
  const nameOf = (id: number) => asked.find((member) => member.id === id)!.name;
  const transports = asked.map((member) => ({ member, transport: connect(config, member) }));
  let told = '';
  try {
    for (let pauseMs = shortPauseMs; !signal.aborted; ) {
      const answers = await Promise.all(
        transports.map(async ({ member, transport }) => [member.id, await ask(member, transport, signal)] as const),
      );
      const plan = planFounding(self, new Map(answers));
      if (plan.type === 'begin') return plan;
      if (plan.type === 'lost') return { type: 'lost', others: plan.others.map(nameOf) };
      const reason = explainWaiting(plan.silent.map(nameOf), asked.length + 1);
      onWait(reason);
      // Warns only after a while, because some masters are briefly unreachable whenever a cluster starts.
      if (plan.silent.length > 0 && pauseMs >= longestPauseMs && told !== reason) {
        logger.warn({ silent: plan.silent.map(nameOf) }, reason);
        told = reason;
      }
      await sleep(pauseMs);
      pauseMs = plan.silent.length === 0 ? shortPauseMs : nextBackoffMs(pauseMs, longestPauseMs, 1.5);
    }
    return undefined;
  } finally {
    for (const { transport } of transports) transport.close();
  }
}

/**
 * Returns the other masters. It includes those added after the configuration was written, if a copy of the member list
 * has survived.
 */
export function othersToAsk(config: MasterConfig): readonly MasterMember[] {
  return knownMembers(config).filter(({ id }) => id !== config.memberId);
}

function explainWaiting(silent: readonly string[], all: number): string {
  if (silent.length === 0)
    return 'it has no data, like all other masters, and is about to bootstrap the cluster with them';
  return (
    `it has no data and waits for ${silent.join(' and ')}: a cluster begins when all ${all} masters of the configuration answer and none has data. ` +
    'If this is not a new cluster, start the masters that have its data; if their disks are permanently lost, see "trimast recover"'
  );
}

/** Connects to another master's API with this master's certificate, which needs no cluster state. */
export function connect({ tls }: MasterConfig, { apiAddress }: Pick<MasterMember, 'apiAddress'>): HttpsTransport {
  const [ca, cert, key] = [tls.caFile, tls.certFile, tls.keyFile].map((file) => readFileSync(file, 'utf8'));
  return new HttpsTransport({ server: `https://${apiAddress}`, ca: ca!, cert: cert!, key: key!, namespace: 'default' });
}

async function ask({ id }: MasterMember, transport: HttpsTransport, signal: AbortSignal): Promise<Standing> {
  let status: Partial<MasterStatus & BlankStatus>;
  try {
    const body = await transport.send({ method: 'GET', path: '/debug/status', timeoutMs: askTimeoutMs, signal });
    status = JSON.parse(body.toString('utf8')) as typeof status;
  } catch {
    // The master may have data, because it may only be down, starting or partitioned.
    return { type: 'silent' };
  }
  // Counts as no response if a different master responds at that address.
  if (status.memberId !== id) return { type: 'silent' };
  if (status.blank) return { type: 'blank', peer: status.blank };
  // A master of an earlier version does not report its members, but never runs without a cluster.
  return { type: 'begun', members: status.configuration ?? [] };
}
