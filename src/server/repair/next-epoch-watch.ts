/**
 * Automatic recovery, enabled by `recoverAfterMs`: a master without a leader detects that too many others have lost
 * their data for a quorum, and continues alone in a new epoch. `planNextEpoch` decides what is safe at each moment.
 */
import type { Logger } from '../../lib/logger.ts';
import { type EpochPlan, type Holding, planNextEpoch } from '../../raft/index.ts';
import type { RaftNode, RaftStatus } from '../../raft/types.ts';
import { laterEpoch } from '../offline/later-than-all.ts';

const lookMs = 1_000;
/**
 * Responses are remembered for this long, because a busy host sometimes misses a query. Safety does not depend on their
 * age.
 */
const rememberMs = 15_000;

export interface NextEpochWatch {
  /** Returns the epoch that this master proposes, which other masters read from its status. */
  proposed(): number | undefined;
  /**
   * Describes the pending recovery, or why another master should be recovered from instead. Otherwise returns
   * undefined.
   */
  problem(): string | undefined;
}

export interface NextEpochOptions {
  readonly epoch: number;
  readonly afterMs: number;
  readonly raft: Pick<RaftNode<unknown>, 'leadership' | 'onLeadership' | 'status'>;
  readonly nameOf: (id: number) => string;
  /** Queries the data that these members hold. Called only while there is no leader. */
  readonly ask: (ids: readonly number[]) => Promise<ReadonlyMap<number, Holding>>;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Called once, when this master must restart as the only member of `epoch`. */
  readonly onBegin: (epoch: number) => void;
  /** Called once, when the member `name` has started `epoch` without this master, whose data is now obsolete. */
  readonly onFollow: (name: string, epoch: number) => void;
  readonly pauseMs?: number;
  readonly nowMs?: () => number;
}

export function watchForNextEpoch(options: NextEpochOptions): NextEpochWatch {
  const { epoch, afterMs, raft, nameOf, logger, signal, pauseMs = lookMs } = options;
  const { nowMs = () => performance.now() } = options;
  let proposed: number | undefined;
  /** The start of the `afterMs` wait: when `planNextEpoch` found this master to be the one to recover from. */
  let sinceMs: number | undefined;
  let problem: string | undefined;
  let timer: NodeJS.Timeout | undefined;
  let ended = false;
  const answers = new Map<number, { readonly holding: Holding; readonly atMs: number }>();

  const forget = () => {
    clearTimeout(timer);
    answers.clear();
    timer = proposed = sinceMs = problem = undefined;
  };
  const isMissing = () => raft.leadership().leaderId === undefined && !signal.aborted && !ended;
  const tell = (now: string | undefined) => {
    if (now !== undefined && now !== problem) logger.warn(now);
    problem = now;
  };

  const act = (plan: EpochPlan, others: ReadonlyMap<number, Holding>): void => {
    if (plan.type === 'follow' || plan.type === 'begin') {
      ended = true;
      if (plan.type === 'begin') options.onBegin(plan.epoch);
      else options.onFollow(nameOf(plan.id), plan.epoch);
      return;
    }
    if (plan.type === 'wait') {
      // Keeps the proposal while a master does not respond, because a master that adopts an epoch restarts and is
      // briefly unreachable.
      if (plan.why !== 'silent') proposed = undefined;
      if (proposed === undefined) sinceMs = undefined;
      tell(plan.why === 'behind' ? explainBehind(plan.ids.map(nameOf)) : undefined);
      return;
    }
    sinceMs ??= nowMs();
    if (nowMs() - sinceMs >= afterMs) proposed ??= laterEpoch(Date.now(), epoch, ...epochsIn(others));
    const lost = [...others.values()].some(({ type }) => type === 'data') ? 'most' : 'all other';
    tell(
      proposed === undefined
        ? `${lost} masters have lost their data: if that lasts for ${afterMs / 1000} s, this master continues alone with its data`
        : `this master is about to continue alone, and waits for ${plan.ids.map(nameOf).join(' and ')} to agree`,
    );
  };
  const remember = (heard: ReadonlyMap<number, Holding>) => {
    const atMs = nowMs();
    for (const [id, holding] of heard) if (holding.type !== 'silent') answers.set(id, { holding, atMs });
    for (const [id, answer] of answers) if (atMs - answer.atMs > rememberMs) answers.delete(id);
  };
  const look = async () => {
    const status = await raft.status();
    const heard = await options.ask(idsIn(status).filter((id) => id !== status.memberId));
    if (!isMissing()) return;
    remember(heard);
    const others = new Map([...answers].map(([id, { holding }]) => [id, holding]));
    const { memberId: id, lastTerm, lastIndex, voters: incoming, formerVoters: outgoing = [], learners } = status;
    const self = { id, epoch, end: { lastTerm, lastIndex }, proposed };
    act(planNextEpoch(self, { members: [], incoming, outgoing, learners }, others), others);
  };
  const lookAgain = async () => {
    try {
      await look();
    } catch (error) {
      logger.debug({ reason: (error as Error).message }, 'could not query the other masters');
    }
    timer = undefined;
    plan();
  };
  const plan = () => {
    if (isMissing()) timer ??= setTimeout(() => void lookAgain(), pauseMs).unref();
    else forget();
  };
  const end = raft.onLeadership(plan);
  signal.addEventListener(
    'abort',
    () => {
      end();
      forget();
    },
    { once: true },
  );
  plan();
  return { proposed: () => proposed, problem: () => problem };
}

function idsIn({ voters, formerVoters = [], learners }: RaftStatus): number[] {
  return [...new Set([...voters, ...formerVoters, ...learners])];
}

function epochsIn(others: ReadonlyMap<number, Holding>): number[] {
  return [...others.values()].flatMap((one) => (one.type === 'blank' ? [one.known.epoch] : []));
}

function explainBehind(names: readonly string[]): string {
  return (
    `most masters have lost their data, and ${names.join(' and ')} ${names.length === 1 ? 'has' : 'have'} more of it than this one: ` +
    'recover from the master with the most data, with "recoverAfterMs" in its configuration or with "trimast recover"'
  );
}
