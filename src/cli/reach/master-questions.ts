/** What masters say about themselves, from each one's own `/debug/status` (the load balancer would hide which one answers). */
import type { ScheduleState } from '../../backup/health.ts';
import { HttpsTransport } from '../../client/https-transport.ts';
import { explainFailure } from './explain-failure.ts';
import type { Identity, ReachedMaster } from './reached-cluster.ts';

export interface MasterStatus {
  readonly name: string;
  readonly memberId: number;
  readonly role: 'leader' | 'follower' | 'candidate' | string;
  readonly leaderId: number;
  readonly term: number;
  readonly appliedIndex: number;
  readonly commitIndex: number;
  /** Masters of an earlier version do not say it. */
  readonly lastIndex?: number;
  readonly revision: number;
  readonly stateHash?: string;
  /** Another value means that it has begun again. Masters of an earlier version do not say it. */
  readonly beganMs?: number;
  readonly voters?: readonly number[];
  /** Why it does not serve. */
  readonly problem?: string;
  /** Its slow disk and its bad links. */
  readonly warnings?: readonly string[];
  /** What fills the store, from 80 % of its limit. It is also among the warnings. */
  readonly spaceWarning?: string;
  /** From the leader, if backups are scheduled. */
  readonly backups?: ScheduleState;
  /** What it knows to be wrong with others, by member id. */
  readonly problems?: Readonly<Record<string, string>>;
  /** Where all masters are. Masters of an earlier version do not say it. */
  readonly members?: readonly ReachedMaster[];
}

export const answerTimeoutMs = 1_500;
/** Longer than a leader that has lost its followers takes to notice. */
const linearizableTimeoutMs = 4_000;

/** Keeps one connection per master; the caller closes it. */
export class MasterQuestions {
  readonly #transports: ReadonlyMap<string, HttpsTransport>;
  readonly #identity: Identity;
  readonly #failures = new Map<string, string>();

  constructor(masters: readonly Pick<ReachedMaster, 'name' | 'apiAddress'>[], identity: Identity) {
    this.#identity = identity;
    this.#transports = new Map(
      masters.map(({ name, apiAddress }) => [
        name,
        new HttpsTransport({ ...identity, server: `https://${apiAddress}`, namespace: 'default' }),
      ]),
    );
  }

  /** Undefined for a master that does not answer. */
  async ask(master: string): Promise<MasterStatus | undefined> {
    try {
      const request = { method: 'GET', path: '/debug/status', timeoutMs: answerTimeoutMs };
      const body = await this.#transports.get(master)!.send(request);
      this.#failures.delete(master);
      return JSON.parse(body.toString('utf8')) as MasterStatus;
    } catch (error) {
      // Down, starting, paused or cut off: for most who ask it is all the same.
      this.#failures.set(master, explainFailure(error, this.#identity));
      return undefined;
    }
  }

  async askAll(): Promise<Map<string, MasterStatus>> {
    const names = [...this.#transports.keys()];
    const answers = await Promise.all(names.map(async (name) => [name, await this.ask(name)] as const));
    return new Map(answers.filter((entry): entry is [string, MasterStatus] => entry[1] !== undefined));
  }

  /** Why each master that did not answer its last question did not, for people. */
  get failures(): ReadonlyMap<string, string> {
    return this.#failures;
  }

  /** Whether a majority still stands behind what this master says: a read that only a leader with its followers can answer. */
  async servesReads(master: string): Promise<boolean> {
    const path = '/api/v1/namespaces?limit=1';
    try {
      await this.#transports.get(master)!.send({ method: 'GET', path, timeoutMs: linearizableTimeoutMs });
      return true;
    } catch {
      return false;
    }
  }

  close(): void {
    for (const transport of this.#transports.values()) transport.close();
  }
}

/** The leader, by what the masters say: of several that think so, the one with the highest term. */
export function leaderOf(statuses: Iterable<MasterStatus>): MasterStatus | undefined {
  const leaders = [...statuses].filter((status) => status.role === 'leader');
  return leaders.sort((a, b) => b.term - a.term)[0];
}
