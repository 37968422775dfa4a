/**
 * The scheduler without its surroundings: it is told what is in the cluster, and says pod after pod where each goes. No
 * I/O, no waiting; time comes in as a clock. A pod that it has placed counts as being there until it is told otherwise.
 */
import { assert } from '../lib/assert.ts';
import type { Clock } from '../lib/clock.ts';
import { Cluster } from './cluster/cluster.ts';
import type { Profile } from './configuration/read.ts';
import { Advice, extenderPlugin, type Said } from './extenders/advice.ts';
import type { Extenders } from './extenders/extenders.ts';
import { Decider } from './framework/decider.ts';
import { type Diagnosis, explainRefusal, needsOtherNodes, refusingPlugins } from './framework/diagnosis.ts';
import { Framework } from './framework/framework.ts';
import { KnownRefusals } from './framework/known-refusals.ts';
import { Nominations } from './framework/nominations.ts';
import type { ClusterEvent, Placement, Rescued, Way } from './framework/plugin.ts';
import { type Gang, Gangs, gangOf, incompleteGang } from './gangs.ts';
import { NominatedDependents } from './nominated-dependents.ts';
import type { Hopeless } from './parked.ts';
import { SchedulingQueue } from './queue.ts';
import type { Labels, NodeFacts, NodeInfo, PodInfo } from './types.ts';

/** It fits nowhere for the time being. */
export interface Unplaced {
  readonly pod: PodInfo;
  readonly nodeName?: undefined;
  readonly message: string;
  /** Where it may go once the victims have left; empty: nowhere. */
  readonly nominatedNode: string;
  /** To be deleted in its favour. */
  readonly victims: readonly PodInfo[];
}

/**
 * Extenders have a say in it: the pod is decided when they have been asked about these nodes, or these ways to make room. It is in no queue meanwhile.
 */
export type Question = {
  readonly pod: PodInfo;
  readonly nodeName?: undefined;
  readonly victims?: undefined;
  readonly message?: undefined;
  /** Of its group, whom it is about. */
  readonly about: PodInfo;
} & (
  | { readonly nodes: readonly NodeInfo[]; readonly ways?: undefined }
  | { readonly nodes?: undefined; readonly ways: readonly Way[]; readonly diagnosis: Diagnosis }
);

export type Outcome = Placement | Unplaced | Question;

/** Goes around a decision. Undefined: the pod is skipped, and leaves the queue. */
export type Attempt = (pod: PodInfo, decide: () => Outcome) => Outcome | undefined;

export const isQuestion = (outcome: Outcome): outcome is Question => 'about' in outcome;

const hopeless = (diagnosis: Diagnosis, message: string): Hopeless => ({
  message,
  refusedBy: refusingPlugins(diagnosis),
  needsOtherNodes: needsOtherNodes(diagnosis),
  isShared: true,
});

export interface CoreOptions {
  readonly profiles: readonly Profile[];
  /** Who has a say in it. */
  readonly extenders?: Pick<Extenders, 'judgesNodesFor' | 'judgesVictimsFor'> | undefined;
  readonly clock: Clock;
  /** Called when there may be something to decide again. */
  readonly wake: () => void;
}

export class SchedulingCore {
  readonly cluster = new Cluster();
  readonly queue: SchedulingQueue;
  readonly #profiles = new Map<string, { readonly framework: Framework; readonly decider: Decider }>();
  readonly #nominations = new Nominations({
    set: (pod, nodeName) => this.cluster.expect(pod, nodeName),
    ended: (pod, nodeName) => this.#nominationEnded(pod, nodeName),
  });
  readonly #followers = new NominatedDependents();
  readonly #wake: () => void;
  /** Those that are not bound. */
  readonly #waiting = new Map<string, PodInfo>();
  readonly #gangs = new Gangs();
  /** Of a group that was decided at once: what `next` has not told yet. */
  readonly #decided: (Placement | Unplaced)[] = [];
  readonly #refused = new KnownRefusals();
  readonly #extenders: CoreOptions['extenders'];
  readonly #advice = new Map<string, Advice>();

  constructor({ profiles, extenders, clock, wake }: CoreOptions) {
    this.#extenders = extenders;
    this.#wake = wake;
    const advised = extenders ? [{ plugin: extenderPlugin(({ key }) => this.#advice.get(key)) }] : [];
    for (const { schedulerName, plugins, ...options } of profiles) {
      const framework = new Framework([...plugins, ...advised]);
      const decider = new Decider(framework, this.cluster, this.#nominations, options);
      this.#profiles.set(schedulerName, { framework, decider });
    }
    const [first] = this.#profiles.values();
    assert(first, 'a scheduler has a profile');
    // All pods wait in one line.
    this.queue = new SchedulingQueue(clock, wake, first.framework.compare);
  }

  /** Pods that name this scheduler are ours. */
  serves(schedulerName: string): boolean {
    return this.#profiles.has(schedulerName);
  }

  /** Of a pod that is ours. */
  profileOf({ shape }: PodInfo): { readonly framework: Framework; readonly decider: Decider } {
    const profile = this.#profiles.get(shape.schedulerName);
    assert(profile, 'a pod that is scheduled has a profile', { scheduler: shape.schedulerName });
    return profile;
  }

  setNode(facts: NodeFacts): void {
    if (!this.cluster.setNode(facts)) return;
    this.#happened({ type: 'node-changed', node: this.cluster.node(facts.name)! });
  }

  removeNode(name: string): void {
    const node = this.cluster.node(name);
    this.cluster.removeNode(name);
    this.#happened({ type: 'node-gone' });
    // Nobody will get the place that was kept there.
    if (node) this.queue.wakeNominated(name);
  }

  setNamespace(name: string, labels: Labels): void {
    if (this.cluster.setNamespace(name, labels)) this.#happened({ type: 'namespace-changed' });
  }

  /** See the event of this name. */
  volumeChanged(claim: string | undefined): void {
    this.#happened({ type: 'volume-changed', claim });
  }

  /** See the event of this name. */
  devicesChanged(claim: string | undefined): void {
    this.#happened({ type: 'devices-changed', claim });
  }

  /** A pod that has no node, new or changed. `nominatedNode`: as its status says, from a scheduler before this one. */
  setWaiting(pod: PodInfo, nominatedNode = ''): void {
    const known = this.#waiting.get(pod.key);
    this.#waiting.set(pod.key, pod);
    if (known) this.#gangs.delete(known);
    const isHeld = this.profileOf(pod).framework.preEnqueue.some((plugin) => plugin.preEnqueue(pod) !== undefined);
    if (!isHeld) this.#gangs.add(pod);
    // A change of nothing that decisions rest on must not bring a parked pod back.
    if (known?.uid === pod.uid && known.shape === pod.shape && known.gates.length === pod.gates.length) return;
    this.#nominations.set(pod, known ? (this.#nominations.nodeOf(pod.key) ?? '') : nominatedNode);
    if (isHeld) this.queue.remove(pod.key);
    // Not while its binding is on its way.
    else if (!this.cluster.isPlaced(pod.key)) this.queue.add(pod);
  }

  isWaiting(key: string): boolean {
    return this.#waiting.has(key);
  }

  waitingPod(key: string): PodInfo | undefined {
    return this.#waiting.get(key);
  }

  /** A pod that has a node, new or changed. */
  setBound(pod: PodInfo): void {
    this.forget(pod.key);
    const known = this.cluster.placed(pod.key);
    // Who is to go in another one's favour still has its status changed before it is deleted.
    const isEnding = pod.isEnding || (known?.uid === pod.uid && known.isEnding);
    this.cluster.setPod(isEnding === pod.isEnding ? pod : { ...pod, isEnding });
    if (known?.shape === pod.shape) return;
    if (known) this.#movedTo('pod-gone', known.nodeName, known);
    this.#movedTo('pod-placed', pod.nodeName, pod);
  }

  /** It was to go in another one's favour, and could not be deleted. */
  spare(key: string): void {
    const pod = this.cluster.placed(key);
    if (!pod?.isEnding) return;
    this.cluster.setPod({ ...pod, isEnding: false });
    this.queue.wakeNominated(pod.nodeName);
  }

  /** Deleted, or ended. */
  removePod(key: string): void {
    const waiting = this.#waiting.get(key);
    const keptNode = this.#nominations.nodeOf(key);
    this.forget(key);
    if (waiting && keptNode) this.#movedTo('pod-gone', keptNode, waiting);
    const pod = this.cluster.placed(key);
    if (!pod) return;
    this.cluster.removePod(key);
    this.#movedTo('pod-gone', pod.nodeName, pod);
  }

  /** It waits no more, or for another scheduler. */
  forget(key: string): void {
    this.queue.remove(key);
    this.#advice.delete(key);
    const waiting = this.#waiting.get(key);
    if (waiting) this.#gangs.delete(waiting);
    this.#waiting.delete(key);
    this.#nominations.delete(key);
  }

  /** What `next` has placed cannot be bound: its place is free again. */
  release({ pod, nodeName }: Placement): void {
    this.cluster.forget(pod.key);
    this.#movedTo('pod-gone', nodeName, pod);
  }

  /** Decides about the next pod; undefined: none is to be tried now. */
  next(attempt: Attempt = (_, decide) => decide()): Outcome | undefined {
    const decided = this.#decided.shift();
    if (decided) return decided;
    for (;;) {
      const [popped] = this.queue.pop(1);
      if (!popped) {
        if (this.#wakeFollowers()) continue;
        this.#refused.clear();
        return undefined;
      }
      const pod = this.#waiting.get(popped.key);
      const outcome = pod && !this.cluster.isPlaced(pod.key) && attempt(pod, () => this.#decide(pod));
      if (outcome) return outcome;
      this.queue.done(popped.key);
    }
  }

  /** Goes on with what extenders said of the nodes; undefined: the pod has gone meanwhile. */
  judgedNodes({ pod, about }: Question, said: Said): Outcome | undefined {
    this.#adviceFor(about).add(said);
    return this.again(pod);
  }

  /** Decides about a pod that was taken out of the queue for a question. */
  again(pod: PodInfo): Outcome | undefined {
    return this.#stays(pod) ? this.#decide(this.#waiting.get(pod.key)!) : undefined;
  }

  /** Goes on with the ways that extenders have left, the best first. */
  judgedWays({ pod }: Question, diagnosis: Diagnosis, [way]: readonly Way[]): Unplaced | undefined {
    if (!this.#stays(pod)) return undefined;
    const message = way ? undefined : 'preemption: the extenders agree to none.';
    return this.#conclude(pod, diagnosis, { nodeName: way?.node.name, victims: way?.victims, message });
  }

  #stays({ key }: PodInfo): boolean {
    if (this.#waiting.has(key) && !this.cluster.isPlaced(key)) return true;
    this.queue.done(key);
    this.#advice.delete(key);
    return false;
  }

  #adviceFor({ key }: PodInfo): Advice {
    const advice = this.#advice.get(key) ?? new Advice();
    this.#advice.set(key, advice);
    return advice;
  }

  /** Until some nodes have passed, or none is left to ask about. */
  #questionAbout(about: PodInfo, pod = about): Question | undefined {
    if (!this.#extenders?.judgesNodesFor(about.shape)) return undefined;
    const advice = this.#adviceFor(about);
    if (advice.isComplete) return undefined;
    const nodes = advice.scores.size > 0 ? [] : this.profileOf(about).decider.fitting(about);
    if (nodes.length > 0) return { pod, about, nodes };
    advice.isComplete = true;
    return undefined;
  }

  #decide(pod: PodInfo): Outcome {
    const gang = gangOf(pod.shape);
    const placedCount = gang ? this.cluster.count(gang.matcher).total : 0;
    if (gang && placedCount < gang.least) return this.#decideGang(pod, gang, placedCount);
    this.#followers.delete(pod);
    const awaited = this.#followsTo(pod);
    if (awaited) return this.#follow(pod, awaited);
    const question = this.#questionAbout(pod);
    if (question) return question;
    const isNominated = this.#nominations.nodeOf(pod.key) !== undefined;
    const known = isNominated ? undefined : this.queue.hopeless(pod);
    if (known) return this.#leaveOut(pod, known);
    const { decider } = this.profileOf(pod);
    const isLikeOthers = !isNominated && !this.#advice.has(pod.key);
    const recalled = isLikeOthers ? this.#refused.get(pod, decider) : undefined;
    if (recalled) {
      const rescued = this.#findWay(pod, recalled.diagnosis);
      // Who has to wait is told the reasons as they are.
      if (recalled.isExact || rescued?.nodeName) return this.#rescue(pod, recalled.diagnosis, rescued);
    }
    const { node, diagnosis } = decider.decide(pod);
    // Of this attempt. Whether room can be made is for the plugins to say, and then for extenders again.
    this.#advice.delete(pod.key);
    if (!node) {
      this.#refused.set(pod, diagnosis, decider);
      return this.#rescue(pod, diagnosis, this.#findWay(pod, diagnosis));
    }
    this.#nominations.delete(pod.key);
    this.cluster.assume(pod, node.name);
    this.queue.placed(pod);
    this.#happened({ type: 'pod-placed', node, pod });
    return { pod, nodeName: node.name };
  }

  /** Other pods like this one are nominated, and one of them will get on without it. */
  #hasForerunners({ key, shape }: PodInfo): boolean {
    const others = this.#nominations.countOf(shape) - (this.#nominations.nodeOf(key) === undefined ? 0 : 1);
    return this.#followers.canMove(shape, others);
  }

  /** The node for which it is nominated, if only its forerunners are missing for it to go there. */
  #followsTo(pod: PodInfo): NodeInfo | undefined {
    const node = this.cluster.node(this.#nominations.nodeOf(pod.key) ?? '');
    if (!node || !this.#hasForerunners(pod)) return undefined;
    const isRefused = () => this.profileOf(pod).decider.refusalOf(pod, node) !== undefined;
    return isRefused() && !this.cluster.expecting(pod, isRefused) ? node : undefined;
  }

  #follow(pod: PodInfo, { name }: NodeInfo): Unplaced {
    this.#followers.add(pod);
    this.queue.nominate(pod, name);
    const message = `node ${name} has room, but its spread or affinity needs other pods of its kind to be placed first.`;
    return { pod, message, nominatedNode: name, victims: [] };
  }

  /** False: there were none. */
  #wakeFollowers(): boolean {
    const keys = this.#followers.takeDue();
    for (const key of keys) this.queue.wakeNominated(this.#nominations.nodeOf(key) ?? '');
    return keys.length > 0;
  }

  #nominationEnded(pod: PodInfo, nodeName: string): void {
    this.cluster.expect(pod, '');
    const node = this.cluster.node(nodeName);
    if (node) this.#refused.freed(node);
    if (this.#followers.wentAhead(pod)) this.#wake();
  }

  /** As many as it takes, or none. */
  #decideGang(pod: PodInfo, gang: Gang, placedCount: number): Outcome {
    const members = this.#gangs.membersOf(gang).filter(({ key }) => !this.cluster.isPlaced(key));
    const missing = gang.least - placedCount - members.length;
    if (missing > 0) {
      const message = `pod group "${gang.name}" waits for ${missing} more of its ${gang.least} pods`;
      return this.#leaveOut(pod, { message, refusedBy: new Set([incompleteGang]), isShared: false });
    }
    for (const member of members) {
      const question = this.#questionAbout(member, pod);
      if (question) return question;
    }
    const placed: Placement[] = [];
    let refusal: Diagnosis | undefined;
    for (const member of members) {
      const { node, diagnosis } = this.profileOf(member).decider.decide(member);
      this.#advice.delete(member.key);
      refusal ??= diagnosis;
      if (!node) continue;
      this.cluster.assume(member, node.name);
      placed.push({ pod: member, nodeName: node.name });
      // The next one must not count on the same devices or volumes.
      for (const plugin of this.profileOf(member).framework.reserve) plugin.reserve(member, node);
    }
    for (const { pod: member, nodeName } of placed)
      for (const plugin of this.profileOf(member).framework.reserve)
        plugin.unreserve?.(member, this.cluster.node(nodeName)!);
    for (const { key } of members) this.queue.remove(key);
    const isEnough = placedCount + placed.length >= gang.least;
    const message = `pod group "${gang.name}": ${placedCount + placed.length} of ${gang.least} pods fit. `;
    const why = refusal && {
      message: (isEnough ? '' : message) + explainRefusal(refusal),
      refusedBy: refusingPlugins(refusal),
      isShared: false,
    };
    if (!isEnough) for (const { pod: member } of placed) this.cluster.forget(member.key);
    for (const member of members) {
      const placement = isEnough ? placed.find((one) => one.pod === member) : undefined;
      this.#decided.push(placement ?? this.#leaveOut(member, why!));
      if (placement) this.#movedTo('pod-placed', placement.nodeName, member);
    }
    return this.#decided.shift()!;
  }

  #leaveOut(pod: PodInfo, why: Hopeless): Unplaced {
    this.queue.park(pod, why);
    return { pod, message: why.message, nominatedNode: '', victims: [] };
  }

  /** It fits nowhere: a PostFilter plugin may know a way. */
  #findWay(pod: PodInfo, diagnosis: Diagnosis): Rescued | undefined {
    const { framework, decider } = this.profileOf(pod);
    const rescue = decider.rescue(pod, diagnosis);
    let rescued: Rescued | undefined;
    for (const plugin of framework.postFilters) {
      const ask = () => plugin.postFilter(pod, rescue);
      rescued = this.#hasForerunners(pod) ? this.cluster.expecting(pod, ask) : ask();
      if (rescued?.nodeName) break;
    }
    return rescued;
  }

  #rescue(pod: PodInfo, diagnosis: Diagnosis, rescued: Rescued | undefined): Unplaced | Question {
    const ways = rescued?.candidates;
    if (ways && this.#extenders?.judgesVictimsFor(pod.shape)) return { pod, about: pod, ways, diagnosis };
    return this.#conclude(pod, diagnosis, rescued);
  }

  #conclude(pod: PodInfo, diagnosis: Diagnosis, rescued: Rescued | undefined): Unplaced {
    const { nodeName: nominatedNode = '', victims = [], message: more } = rescued ?? {};
    const message = [explainRefusal(diagnosis), more].filter(Boolean).join(' ');
    this.#nominations.set(pod, nominatedNode);
    const awaited = victims.length === 0 ? this.#followsTo(pod) : undefined;
    if (awaited) return this.#follow(pod, awaited);
    if (nominatedNode) this.queue.nominate(pod, nominatedNode);
    else this.queue.park(pod, hopeless(diagnosis, message));
    for (const victim of victims) this.cluster.setPod({ ...victim, isEnding: true });
    return { pod, message, nominatedNode, victims };
  }

  #movedTo(type: 'pod-placed' | 'pod-gone', nodeName: string, pod: PodInfo): void {
    const node = this.cluster.node(nodeName);
    if (node) this.#happened({ type, node, pod });
  }

  #happened(event: ClusterEvent): void {
    this.#refused.happened(event);
    if (this.queue.awaits(event.type)) this.queue.clusterChanged(event);
  }
}
