/**
 * One simulation run, in which one seed determines members, network, clients and faults. The safety phase injects
 * faults, and then all faults are healed. Unless a new epoch has begun, the cluster must then make progress and
 * converge to byte-identical replicas.
 */
import { AssertionError } from '../src/lib/assert.ts';
import { Prng } from '../src/lib/prng.ts';
import { initialConfiguration, memberOf } from '../src/raft/core/configuration.ts';
import type { ProposalFailure } from '../src/raft/proposal-tracker.ts';
import type { RaftPeer } from '../src/raft/types.ts';
import type { Store } from '../src/store/types.ts';
import { ConsensusChecker } from './checkers/consensus.ts';
import { checkLinearizability, type Input, type Operation } from './checkers/linearizability.ts';
import { StoreModel, sameValue } from './checkers/store-model.ts';
import { type Judge, Violation } from './checkers/violation.ts';
import { Client } from './clients/client.ts';
import { call } from './clients/connection.ts';
import { LeaseBook, LeaseHolder } from './clients/lease-holder.ts';
import { Prober } from './clients/prober.ts';
import { Watcher } from './clients/watcher.ts';
import { EventQueue } from './event-queue.ts';
import { drawLasting, type Lasting, LastingRun, lastingScenario } from './lasting.ts';
import { drawLosses, Loser, type Losses, noLosses } from './losses.ts';
import { Nemesis } from './nemesis.ts';
import { Network } from './network.ts';
import { Member } from './process/member.ts';
import { lookForEpochs } from './process/survivor.ts';
import { withSimulatedGlobals } from './runtime/globals.ts';
import { drawScenario, quietNemeses, type Scenario } from './scenario.ts';

const settleMs = 60;
const lossesMs = 1_200;
const livenessMs = 12_000;
/** The event limit for detecting a busy loop: twenty times the number of events in the busiest normal runs. */
const maxEvents = 400_000;
const steadyEventsPerMs = 10;
/** The maximum number of states for the linearizability search. A history that needs more counts as undecided. */
const maxLinearizabilityStates = 4_000;

export interface RunOptions {
  /** Records a trace in `story`. It does not affect the run. */
  readonly trace?: boolean;
  /**
   * Ignores all violations. The canary test uses this to prove that bugs are detected by the checks, and not by
   * accident.
   */
  readonly blind?: boolean;
  /** Overrides the lasting faults that the seed would draw. */
  readonly lasting?: Lasting;
}

export interface RunResult {
  readonly seed: number;
  readonly failure: string | undefined;
  readonly simulatedMs: number;
  readonly events: number;
  readonly elections: number;
  readonly committed: number;
  readonly operations: number;
  readonly reads: number;
  readonly watched: number;
  readonly crashes: number;
  readonly undecided: number;
  /** For a run with lasting faults, the time from the fault until writes resumed. */
  readonly outageMs: number | undefined;
  readonly story: readonly string[];
}

/** The outcomes of one process's proposals, by sequence number. */
interface ProposalOutcomes {
  /** The proposals that were reported as definitely not in the log. */
  readonly refused: Set<number>;
  /** The committed proposals, with their log index. */
  readonly committed: Map<number, number>;
}

export class World implements Judge {
  readonly seed: number;
  readonly prng: Prng;
  readonly events = new EventQueue();
  readonly scenario: Scenario;
  readonly losses: Losses;
  readonly network: Network;
  readonly peers: readonly RaftPeer[];
  readonly consensus: ConsensusChecker;
  readonly model: StoreModel;
  readonly leases: LeaseBook;
  readonly prober = new Prober(this);
  readonly nemesis: Nemesis;
  readonly members: readonly Member[];
  readonly history: Operation[] = [];
  readonly #blind: boolean;
  readonly #clients: readonly Client[];
  readonly #watchers: readonly Watcher[];
  readonly #holders: readonly LeaseHolder[];
  readonly #story: string[] | undefined;
  #failure: string | undefined;
  #origins = 0;
  #epochs = 1;
  #begun: { readonly by: number; readonly epoch: number } | undefined;
  /** The proposal outcomes, by the origin ID of the proposing process. */
  readonly #proposals = new Map<number, ProposalOutcomes>();
  faults = true;
  /** The highest revision that was acknowledged to any client. */
  acknowledgedRevision = 1;
  acknowledgements = 0;
  refusedWrites = 0;
  reads = 0;
  #undecided = 0;
  readonly #lasting: Lasting | undefined;
  #outageMs: number | undefined;

  constructor(seed: number, { trace = false, blind = false, lasting = drawLasting(seed) }: RunOptions = {}) {
    this.seed = seed;
    this.prng = new Prng(seed);
    this.#blind = blind;
    this.#story = trace ? [] : undefined;
    this.#lasting = lasting;
    const drawn = lasting ? lastingScenario(drawScenario(this.prng), lasting) : drawScenario(this.prng);
    const losses = drawn.replicas >= 3 && !lasting ? drawLosses(seed) : noLosses;
    const scenario = losses.setsBack ? { ...drawn, nemeses: quietNemeses } : drawn;
    this.scenario = scenario;
    this.network = new Network(this.events, this.prng, scenario.network);
    const { membershipEveryMs, diskDamage } = scenario.nemeses;
    this.losses = membershipEveryMs === 0 && !diskDamage ? losses : noLosses;
    this.peers = Array.from({ length: scenario.replicas }, (_, position) => ({
      ...this.peerOf(position + 1),
      ...(this.losses !== noLosses && { disk: `d${position + 1}` }),
    }));
    const spares = scenario.nemeses.membershipEveryMs > 0 ? 3 : 0;
    this.consensus = new ConsensusChecker(initialConfiguration(this.peers), this);
    this.model = new StoreModel(this);
    this.leases = new LeaseBook(this, scenario.clockSkew);
    this.model.onRevoked = (id) => this.leases.revoked(id, this.events.nowMs);
    this.nemesis = new Nemesis(this);
    this.#holders = Array.from({ length: scenario.leaseHolders }, (_, position) => new LeaseHolder(this, position + 1));
    this.members = Array.from({ length: scenario.replicas + spares }, (_, position) => {
      const member = new Member(position + 1, this, { rate: this.#clockRate(), wallOffsetMs: 0 });
      member.disk.delayMs = scenario.diskDelayMs;
      member.borderDelayMs = scenario.borderDelayMs;
      return member;
    });
    this.#clients = Array.from({ length: scenario.clients }, (_, position) => new Client(this, position + 1));
    this.#watchers = Array.from(
      { length: scenario.watchers },
      (_, position) =>
        new Watcher(this, `watcher ${position + 1}`, position === 0 ? { key: 'k', end: 'l' } : { key: 'k1' }),
    );
    this.consensus.onLeader = (id, term) => {
      this.note(() => `member ${id} leads term ${term}`);
      this.nemesis.elected(this.member(id)!);
    };
    this.consensus.onCut = (id) => this.nemesis.cut(this.member(id)!);
    this.consensus.onConfiguration = (id, { incoming, outgoing }) => {
      if (outgoing.length > 0) this.nemesis.joint(this.member(id)!);
      else if (!incoming.includes(id)) this.nemesis.leaving(this.member(id)!);
    };
    this.consensus.onCommitted = (_id, { origin, sequence, index }) => {
      this.#oneEpoch(index);
      this.#proposalCommitted(origin, sequence, index);
    };
  }

  peerOf(id: number): RaftPeer {
    return { id, name: `m${id}`, address: `m${id}:1` };
  }

  member(id: number): Member | undefined {
    return this.members[id - 1];
  }

  nextOrigin(): number {
    return this.prng.uint32() * 2 ** 12 + ++this.#origins;
  }

  nextEpoch(): number {
    return ++this.#epochs;
  }

  /**
   * Records that a member begins a new epoch alone. The new epoch is not simulated: the run only checks that the old
   * epoch does not continue.
   */
  epochBegins({ id }: Member, epoch: number): void {
    if (this.#begun)
      this.attempt(() =>
        this.violation('one epoch', `member ${id} begins epoch ${epoch}, ${this.#begun!.by} has begun another one`),
      );
    this.#begun = { by: id, epoch };
    this.member(id)!.retire(`it goes on alone, in epoch ${epoch}`);
  }

  #oneEpoch(index: number): void {
    if (this.#begun)
      this.violation(
        'one epoch',
        `entry ${index} is committed in the old epoch, after member ${this.#begun.by} has begun epoch ${this.#begun.epoch}`,
      );
  }

  /** Adds a line to the trace. `line` is called only if tracing is on. */
  note(line: () => string): void {
    this.#story?.push(`${this.events.nowMs.toFixed(0).padStart(6)} ms  ${line()}`);
  }

  violation(rule: string, detail: string): never {
    const violation = new Violation(rule, detail);
    if (!this.#blind) this.fail(violation);
    throw violation;
  }

  fail(error: unknown): void {
    if (this.#blind || this.#failure !== undefined) return;
    if (error instanceof Violation) this.#failure = error.message;
    else if (error instanceof AssertionError) this.#failure = `assertion: ${error.message}`;
    else this.#failure = `error: ${`${String(error)} ${(error as Error)?.stack ?? ''}`}`;
    this.note(() => `FAILED: ${this.#failure}`);
  }

  /** Runs code outside a simulated process, and records an exception as the run's failure. */
  attempt(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.fail(error);
    }
  }

  acknowledged(revision: number): void {
    this.acknowledgements++;
    this.acknowledgedRevision = Math.max(this.acknowledgedRevision, revision);
  }

  proposalsFailed(origin: number, failures: readonly ProposalFailure[]): void {
    const { refused, committed } = this.#proposalsOf(origin);
    for (const { sequence, code } of failures) {
      if (code === 'unknown') continue;
      refused.add(sequence);
      const index = committed.get(sequence);
      if (index !== undefined)
        this.violation(
          'refused proposals',
          `proposal ${origin}/${sequence} was refused (${code}), but is committed as entry ${index}`,
        );
    }
  }

  #proposalCommitted(origin: number, sequence: number, index: number): void {
    if (origin === 0) return;
    const { refused, committed } = this.#proposalsOf(origin);
    const before = committed.get(sequence);
    if (before !== undefined)
      this.violation('proposals once', `proposal ${origin}/${sequence} is committed as entries ${before} and ${index}`);
    if (refused.has(sequence))
      this.violation(
        'refused proposals',
        `proposal ${origin}/${sequence} was refused, then committed as entry ${index}`,
      );
    committed.set(sequence, index);
  }

  #proposalsOf(origin: number): ProposalOutcomes {
    let outcomes = this.#proposals.get(origin);
    if (!outcomes) {
      outcomes = { refused: new Set(), committed: new Map() };
      this.#proposals.set(origin, outcomes);
    }
    return outcomes;
  }

  run(): RunResult {
    withSimulatedGlobals(this.#story !== undefined, () => this.attempt(() => this.#run()));
    return {
      seed: this.seed,
      failure: this.#failure,
      simulatedMs: Math.round(this.events.nowMs),
      events: this.events.count,
      elections: this.consensus.elections,
      committed: this.consensus.committedIndex,
      operations: this.acknowledgements,
      reads: this.reads,
      watched: this.#watchers.reduce((sum, watcher) => sum + watcher.seen, 0),
      crashes: this.nemesis.crashes,
      undecided: this.#undecided,
      outageMs: this.#outageMs,
      story: this.#story ?? [],
    };
  }

  #run(): void {
    const { scenario } = this;
    this.note(() => `seed ${this.seed}: ${JSON.stringify(scenario)}`);
    for (const { id } of this.peers) this.member(id)!.start();
    for (const client of this.#clients) client.begin();
    for (const watcher of this.#watchers) watcher.begin();
    for (const holder of this.#holders) holder.begin();
    this.nemesis.begin();
    new Loser(this).begin();
    if (this.losses.recovers) for (const member of this.members) lookForEpochs(this, member);
    this.#compactNowAndThen();
    if (this.#lasting) this.#outageMs = new LastingRun(this, this.#lasting).run();
    // Seeds with data loss run longer, because recovery from an empty disk needs extra time.
    else this.runFor(scenario.faultsMs + (this.losses === noLosses ? 0 : lossesMs));
    this.#heal();
    this.runFor(settleMs);
    for (const client of this.#clients) client.active = false;
    // Checks progress only if no member knows of a newer epoch, because such a member no longer takes part in the old
    // epoch.
    if (this.members.every(({ epoch }) => epoch.epoch === 1) && !this.#begun) {
      this.#liveness();
      this.#converged();
    }
    this.#linearizable();
  }

  /**
   * Runs the simulation for `durationMs`, or until `until` becomes true or the run fails. Returns false only if `until`
   * is given and the time ran out first.
   */
  runFor(durationMs: number, until?: () => boolean): boolean {
    const endMs = this.events.nowMs + durationMs;
    while (this.events.step(endMs)) {
      if (this.#failure !== undefined) return true;
      if (this.events.count > maxEvents + steadyEventsPerMs * (this.#lasting?.steadyMs ?? 0))
        this.violation('progress', `${this.events.count} events, and it is not over: somebody turns in a circle`);
      if (until?.()) return true;
    }
    return until === undefined;
  }

  #clockRate(): number {
    const { clockSkew } = this.scenario;
    return clockSkew === 1 ? 1 : clockSkew ** (2 * this.prng.float() - 1);
  }

  #compactNowAndThen(): void {
    const { compactEveryMs } = this.scenario.nemeses;
    if (compactEveryMs === 0) return;
    this.events.at(this.prng.integer(1, 2 * compactEveryMs), () => {
      if (!this.faults) return;
      this.#compact(this.contact());
      this.#compactNowAndThen();
    });
  }

  #compact(member: Member, kept = this.prng.integer(0, 10)): void {
    const work = async ({ store }: { store: Store }) =>
      store.compact(Math.max(1, store.revision - kept), { timeoutMs: 500 });
    call(this, member, 1_000, work, () => undefined);
  }

  /**
   * Called before a watch from a past revision, to race a compaction against it. Returns whether a compaction was
   * started.
   */
  watchesThePast(member: Member): boolean {
    const compacts = this.faults && this.scenario.nemeses.compactEveryMs > 0 && this.prng.chance(0.8);
    if (compacts) this.#compact(member, this.prng.integer(0, 2));
    return compacts;
  }

  #heal(): void {
    if (this.#failure !== undefined) return;
    this.note(() => 'everything is healed');
    this.faults = false;
    this.nemesis.end();
    this.network.calm();
    for (const member of this.members) {
      member.disk.delayMs = 1;
      member.borderDelayMs = 0;
      const used = member.hasJoined || member.id <= this.peers.length;
      if (!member.running && !member.retired && used) member.start();
    }
  }

  /** Picks a member for a client to contact, usually one in the committed configuration. */
  contact(): Member {
    const { members } = this.consensus.committedConfiguration();
    const { id } = this.prng.pick(members);
    return this.prng.chance(0.95) ? this.member(id)! : this.prng.pick(this.members);
  }

  /** Returns the members of the committed configuration that are not retired. */
  #alive(): readonly Member[] {
    const { members } = this.consensus.committedConfiguration();
    return this.members.filter(({ id, retired }) => !retired && members.some((member) => member.id === id));
  }

  /** Whether every member that lost its disk is a voter again, without operator action. */
  #allBack(): boolean {
    const configuration = this.consensus.committedConfiguration();
    const { incoming } = configuration;
    return this.members.every(
      ({ id, lost, mark }) => !lost || (incoming.includes(id) && memberOf(configuration, id)!.disk === mark),
    );
  }

  /**
   * Checks that a write succeeds through each member in `#alive()`, that each of them applies all committed entries,
   * and that members that lost their disk become voters again.
   */
  #liveness(): void {
    if (this.#failure !== undefined) return;
    const waiting = new Set(this.#alive());
    let writes = 0;
    const write = (member: Member) => {
      const value = `final.${member.id}.${++writes}`;
      const success = [{ type: 'put', key: 'k1', value: Buffer.from(value) } as const];
      const callMs = this.events.nowMs;
      call(
        this,
        member,
        2_000,
        async ({ store }) => store.transact({ compare: [], success }, { timeoutMs: 1_500 }),
        (answer) => {
          const end = answer.type === 'answer' ? this.events.nowMs : undefined;
          this.history.push({ client: 'final', call: callMs, return: end, input: { type: 'put', key: 'k1', value } });
          if (end !== undefined || !this.#alive().includes(member)) waiting.delete(member);
          else this.events.at(50, () => write(member));
        },
      );
    };
    const startMs = this.events.nowMs;
    for (const member of this.#alive()) write(member);
    const agreed = () =>
      waiting.size === 0 &&
      this.#allBack() &&
      this.#alive().every(
        ({ appliedIndex, life }) =>
          appliedIndex === this.consensus.committedIndex && life?.thread.loop?.core.log.committed === appliedIndex,
      );
    if (!this.runFor(livenessMs, agreed))
      this.violation(
        'liveness',
        `${livenessMs} ms after everything was healed, writes through members ${[...waiting].map(({ id }) => id)} have not succeeded; ` +
          `applied ${this.#alive().map(({ id, appliedIndex }) => `${id}: ${appliedIndex}`)} of ${this.consensus.committedIndex}`,
      );
    this.note(() => `agreed after ${this.events.nowMs - startMs} ms`);
    // Lets watchers receive the remaining events. A membership change may still be in progress, and a removed member
    // receives no events.
    for (let round = 0, before = ''; round < 10 && this.#failure === undefined; round++) {
      const alive = this.#alive();
      const now = alive.map(({ id }) => id).join();
      if (now === before) break;
      before = now;
      for (const watcher of this.#watchers) watcher.moveTo(alive);
      this.runFor(60);
    }
    if (this.#failure === undefined) for (const watcher of this.#watchers) watcher.checkComplete();
  }

  /** Checks that the live replicas that have applied all committed entries are byte-identical and match the model. */
  #converged(): void {
    if (this.#failure !== undefined) return;
    let first: { id: number; bytes: Buffer } | undefined;
    for (const { id, life, appliedIndex } of this.#alive()) {
      if (appliedIndex !== this.consensus.committedIndex) continue;
      let bytes = Buffer.alloc(0);
      life!.api.enter(() => {
        bytes = Buffer.concat([...(life!.machine.snapshot() as Iterable<Uint8Array>)]);
        this.#holds(id, life!.store, this.model.revision);
        // Also checks the first revision after the compaction point, which compaction must have kept.
        this.#holds(id, life!.store, Math.min(life!.store.compactedRevision + 1, this.model.revision));
      });
      if (first && !first.bytes.equals(bytes)) this.violation('equal replicas', `members ${first.id} and ${id} differ`);
      first ??= { id, bytes };
    }
  }

  #holds(id: number, store: Store, revision: number): void {
    const range = { key: '\u0000', end: '' };
    const { items } = store.range({ ...range, revision });
    const expected = this.model.rangeAt(range, revision);
    if (items.length !== expected.length || items.some((item, at) => !sameValue(item, expected[at])))
      this.violation('equal replicas', `member ${id} does not hold at revision ${revision} what the log says`);
  }

  /**
   * Returns the history without writes that got no response and are not in the log. They never happened, so a read that
   * observed one must fail the check.
   */
  #judged(): readonly Operation[] {
    if (this.history.every((operation) => operation.return !== undefined)) return this.history;
    const written = new Set(this.model.events.map(({ current }) => current && Buffer.from(current.value).toString()));
    return this.history.filter((operation) => {
      if (operation.return !== undefined) return true;
      const puts = putsOf(operation.input);
      return puts.length === 0 || puts.some((value) => written.has(value));
    });
  }

  #linearizable(): void {
    if (this.#failure !== undefined) return;
    for (const { pending } of this.#clients) if (pending) this.history.push(pending);
    const verdict = checkLinearizability(this.#judged(), { maxStates: maxLinearizabilityStates });
    if (verdict.result === 'violation') this.violation('linearizability', verdict.story);
    if (verdict.result === 'undecided') this.#undecided++;
  }
}

/** Returns the values that an operation would put, in either branch. */
function putsOf(input: Input): readonly string[] {
  const steps = input.type === 'transaction' ? [...input.success, ...input.failure] : [input];
  return steps.flatMap((step) => (step.type === 'put' ? [step.value] : []));
}

/** Runs one seed. Must be called directly from the event loop (see runtime/globals.ts). */
export function runSeed(seed: number, options?: RunOptions): RunResult {
  return new World(seed, options).run();
}
