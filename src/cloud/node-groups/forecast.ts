/** The cluster as it will be in a moment, and the scheduler's own rules on it: where would pods go? Pure, but that others have their turn in between. */
import type { DaemonSet } from '../../api/generated/types/apps-v1.ts';
import type { Namespace, Node, Pod } from '../../api/generated/types/core-v1.ts';
import { type Placement, placementOf } from '../../controllers/daemon-set/placement.ts';
import type { Slices } from '../../lib/async/time-slices.ts';
import { ManualClock } from '../../lib/clock.ts';
import { defaultProfiles, type Profile } from '../../scheduler/configuration/read.ts';
import { isQuestion, SchedulingCore } from '../../scheduler/core.ts';
import { explainRefusal } from '../../scheduler/framework/diagnosis.ts';
import type { VolumeView } from '../../scheduler/plugins/volume-binding/known-volumes.ts';
import { isFinished, PodReader, toNodeFacts } from '../../scheduler/pod-info.ts';
import type { PodInfo } from '../../scheduler/types.ts';
import type { NodeGroup } from '../provider.ts';
import { asExpected, isStarting, joinedOf, nextNode } from './machines.ts';
import { endsSoon } from './pods.ts';

/** Longer than any pod backs off. */
const backoffMs = 60_000;

/** Of the features that scheduling depends on, those that a new machine's agent will declare. */
const featuresOfNewNodes = ['RestartAllContainersOnContainerExits'];

export interface Surroundings {
  readonly nodes: readonly Node[];
  readonly pods: readonly Pod[];
  readonly namespaces: readonly Namespace[];
  readonly daemonSets?: readonly DaemonSet[];
  /** Absent: claims are not looked at. */
  readonly volumes?: VolumeView;
  /** By the wall clock. */
  readonly nowMs: number;
}

export interface Placed {
  readonly pod: PodInfo;
  readonly nodeName: string;
}

export class Forecast {
  readonly #core: SchedulingCore;
  readonly #clock = new ManualClock();
  readonly #reader = new PodReader();
  readonly #slices: Slices;
  readonly #nodes: readonly Node[];
  readonly #nowMs: number;
  readonly #daemons: readonly { readonly set: DaemonSet; readonly place: (node: Node) => Placement }[];
  /** Names of nodes that are not there yet, or have just joined. */
  readonly #young = new Set<string>();

  private constructor({ nodes, daemonSets = [], volumes, nowMs }: Surroundings, slices: Slices) {
    // Whom a pod could drive away stays.
    const [{ plugins, ...profile }] = defaultProfiles({ volumes: volumes && this.#seen(volumes) }) as [Profile];
    const gentle = plugins.filter(({ plugin }) => plugin.name !== 'DefaultPreemption');
    const profiles = [{ ...profile, plugins: gentle }];
    this.#core = new SchedulingCore({ profiles, clock: this.#clock, wake: () => undefined });
    this.#slices = slices;
    this.#nodes = nodes;
    this.#nowMs = nowMs;
    this.#daemons = daemonSets.map((set) => ({ set, place: placementOf(set) }));
  }

  /** Nodes of `groups` are as they will be, all others as they are. */
  static async of(groups: readonly NodeGroup[], surroundings: Surroundings, slices: Slices): Promise<Forecast> {
    const forecast = new Forecast(surroundings, slices);
    await forecast.#learn(groups, surroundings);
    return forecast;
  }

  async #learn(groups: readonly NodeGroup[], { nodes, pods, namespaces, nowMs }: Surroundings): Promise<void> {
    for (const { metadata } of namespaces) this.#core.setNamespace(metadata?.name ?? '', metadata?.labels ?? {});
    const present = new Map<string, Set<string>>();
    for (const pod of pods) {
      if (this.#slices.due) await this.#slices.next();
      const { nodeName } = pod.spec ?? {};
      if (!nodeName || isFinished(pod) || endsSoon(pod, nowMs)) continue;
      this.#core.setBound(this.#reader.read(pod));
      for (const { kind, uid } of pod.metadata?.ownerReferences ?? []) {
        if (kind !== 'DaemonSet') continue;
        if (!present.has(nodeName)) present.set(nodeName, new Set());
        present.get(nodeName)!.add(uid);
      }
    }
    const groupOf = new Map(groups.flatMap((group) => joinedOf(group, nodes).map((node) => [node, group] as const)));
    for (const node of nodes) {
      if (this.#slices.due) await this.#slices.next();
      const group = groupOf.get(node);
      const name = node.metadata?.name ?? '';
      if (group && isStarting(node, nowMs)) this.#young.add(name);
      if (group) this.#setNode(asExpected(node, group, nowMs), present.get(name));
      else this.#core.setNode(toNodeFacts(node));
    }
  }

  /** One more machine of the group; returns its name. */
  add(group: NodeGroup, number: number): string {
    const name = `new-${group.id}-${number}`;
    this.#young.add(name);
    this.#setNode(nextNode(group, this.#nodes, name, this.#nowMs));
    return name;
  }

  /** With the pods that DaemonSets will put there. */
  #setNode(node: Node, present: ReadonlySet<string> = new Set()): void {
    const nodeName = node.metadata!.name!;
    for (const { set, place } of this.#daemons) {
      const { name, namespace, uid = '' } = set.metadata ?? {};
      const { metadata, spec } = set.spec!.template;
      if (present.has(uid) || !spec || !place(node).wanted) continue;
      const its = { namespace, name: `${name}-${nodeName}`, uid: `${uid}-${nodeName}`, labels: metadata?.labels };
      this.#core.setBound(this.#reader.read({ metadata: its, spec: { ...spec, nodeName } }));
    }
    this.reopen(node);
  }

  remove(name: string): void {
    for (const { key } of this.podsOn(name)) this.#core.removePod(key);
    this.#core.removeNode(name);
  }

  /** Nobody else comes there. */
  close(node: Node): void {
    this.#core.setNode({ ...toNodeFacts(node), unschedulable: true });
  }
  reopen(node: Node): void {
    const facts = toNodeFacts(node);
    const isUndeclared = this.#young.has(facts.name) && facts.declaredFeatures.length === 0;
    this.#core.setNode(isUndeclared ? { ...facts, declaredFeatures: featuresOfNewNodes } : facts);
  }

  podsOn(node: string): readonly PodInfo[] {
    return [...(this.#core.cluster.node(node)?.pods.values() ?? [])];
  }

  /** They are to get a place. */
  wait(pods: readonly Pod[]): void {
    for (const pod of pods) this.#core.setWaiting(this.#reader.read(pod));
  }

  /** Those that wait and find one get it. */
  async place(): Promise<Placed[]> {
    const placed: Placed[] = [];
    this.#clock.advance(backoffMs);
    for (let outcome = this.#core.next(); outcome; outcome = this.#core.next()) {
      if (this.#slices.due) await this.#slices.next();
      if (!isQuestion(outcome) && outcome.nodeName) placed.push({ pod: outcome.pod, nodeName: outcome.nodeName });
    }
    return placed;
  }

  /** Gives all of these pods, which have a node, another one; else leaves everything as it was, and says which of them has none. */
  async move(pods: readonly PodInfo[]): Promise<{ readonly stuck?: PodInfo; readonly why?: string }> {
    for (const pod of pods) {
      this.#core.removePod(pod.key);
      this.#core.setWaiting({ ...pod, nodeName: '' });
    }
    await this.place();
    const stuck = pods.find(({ key }) => !this.#core.cluster.isPlaced(key));
    if (!stuck) return {};
    const { decider } = this.#core.profileOf(stuck);
    const why = explainRefusal(decider.explain({ ...stuck, nodeName: '' }).diagnosis);
    for (const pod of pods) {
      this.#core.removePod(pod.key);
      this.#core.setBound(pod);
    }
    return { stuck, why };
  }

  /** Why these pods would not go to a new machine of the group. Those that would are left out. */
  async refusals(pods: Iterable<Pod>, group: NodeGroup): Promise<ReadonlyMap<Pod, string>> {
    const reasons = new Map<Pod, string>();
    const name = this.add(group, -1);
    const node = this.#core.cluster.node(name)!;
    for (const pod of pods) {
      if (this.#slices.due) await this.#slices.next();
      const info = this.#reader.read(pod);
      const refusal = this.#core.profileOf(info).decider.refusalOf(info, node);
      if (refusal) reasons.set(pod, refusal.reasons.join(', '));
    }
    this.remove(name);
    return reasons;
  }

  /** Drivers say what they can do on a node when it is there: until then nothing speaks against it. */
  #seen(volumes: VolumeView): VolumeView {
    const isYoung = (node: string) => this.#young.has(node);
    return {
      claim: (key) => volumes.claim(key),
      volume: (name) => volumes.volume(name),
      storageClass: (name) => volumes.storageClass(name),
      canMount: (node, driver) => isYoung(node) || volumes.canMount(node, driver),
      volumeLimit: (node, driver) => volumes.volumeLimit(node, driver),
      lacksDriver: (node, driver) => !isYoung(node) && volumes.lacksDriver(node, driver),
      freeBytes: (className, node) => volumes.freeBytes(className, node),
      free: (className) => volumes.free(className),
      isTaken: (volume, claim) => volumes.isTaken(volume, claim),
      hasRoom: (claim, storageClass, node, ...rest) =>
        isYoung(node.name) || volumes.hasRoom(claim, storageClass, node, ...rest),
    };
  }
}
