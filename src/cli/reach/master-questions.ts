/** Queries each master's `/debug/status` directly, because a load balancer would hide which one responds. */
import type { ScheduleState } from '../../backup/health.ts';
import { HttpsTransport } from '../../client/https-transport.ts';
import type { JoiningMaster } from '../../health/check.ts';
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
  /** Masters of an earlier version omit this. */
  readonly lastIndex?: number;
  readonly revision: number;
  readonly stateHash?: string;
  /** The master's start time, which changes on a restart. Masters of an earlier version omit this. */
  readonly beganMs?: number;
  /** The version and the commit of the running program. Masters of 0.2.0 omit both. */
  readonly version?: string;
  readonly commit?: string;
  readonly voters?: readonly number[];
  /** The reason why the master does not serve. */
  readonly problem?: string;
  /** Warnings, such as for a slow disk, bad network links or a nearly full store. */
  readonly warnings?: readonly string[];
  /** Describes what fills the store, once it reaches 80 % of its limit. It is also among the warnings. */
  readonly spaceWarning?: string;
  /** The backup schedule's state. Only the leader reports it, if backups are scheduled. */
  readonly backups?: ScheduleState;
  /** Known problems of other masters, by member ID. */
  readonly problems?: Readonly<Record<string, string>>;
  /** The addresses of the masters that this one knows. Masters of an earlier version omit this. */
  readonly members?: readonly ReachedMaster[];
  /** The masters whose admission has not finished. */
  readonly joining?: readonly JoiningMaster[];
}

export const answerTimeoutMs = 1_500;
/** Longer than a leader needs to notice that it has lost its followers. */
const linearizableTimeoutMs = 4_000;

/** Queries masters over one connection per master. The caller must call `close`. */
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

  /** Returns undefined if the request fails; {@link failures} then has the reason. */
  async ask(master: string): Promise<MasterStatus | undefined> {
    try {
      const request = { method: 'GET', path: '/debug/status', timeoutMs: answerTimeoutMs };
      const body = await this.#transports.get(master)!.send(request);
      this.#failures.delete(master);
      return JSON.parse(body.toString('utf8')) as MasterStatus;
    } catch (error) {
      // The master is down, starting, paused or partitioned. Most callers do not care which.
      this.#failures.set(master, explainFailure(error, this.#identity));
      return undefined;
    }
  }

  async askAll(): Promise<Map<string, MasterStatus>> {
    const names = [...this.#transports.keys()];
    const answers = await Promise.all(names.map(async (name) => [name, await this.ask(name)] as const));
    return new Map(answers.filter((entry): entry is [string, MasterStatus] => entry[1] !== undefined));
  }

  /** The reason, for users, why a master's last status request failed, by master name. */
  get failures(): ReadonlyMap<string, string> {
    return this.#failures;
  }

  /** Whether the master can serve a linearizable read, which proves that a quorum is available. */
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

/** Returns the leader. If several masters claim the role, the highest term wins. */
export function leaderOf(statuses: Iterable<MasterStatus>): MasterStatus | undefined {
  const leaders = [...statuses].filter((status) => status.role === 'leader');
  return leaders.sort((a, b) => b.term - a.term)[0];
}
