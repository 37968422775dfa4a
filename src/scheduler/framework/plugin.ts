/**
 * What a scheduling plugin is: an object with a name and any of Kubernetes' extension points, in the order in which a
 * pod passes them.
 *
 * All but the last ones (`preBind`, `bind`, `postBind`) are pure and synchronous: they read the pod and the cluster as
 * it is at the moment. Nothing else runs meanwhile, so nothing has to be copied. `docs/internals/scheduler.md` shows one being
 * written.
 *
 * What they say of a pod rests on its `shape`, which identical pods share: answers of one are taken for all of them.
 */
import type { ClusterView } from '../cluster/cluster.ts';
import type { NodeInfo, PodInfo } from '../types.ts';

export interface Refusal {
  /** Kubernetes' own words, since people search for them. */
  readonly reasons: readonly string[];
  /** True if it would stand even if all pods left the node: preemption does not look there. */
  readonly isFinal: boolean;
}

/** `skip`: `filter` has nothing to say about this pod. */
export type PreFiltered<State> =
  | 'skip'
  | { readonly state: State; readonly onlyNodes?: readonly string[] | undefined }
  | { readonly refusal: Refusal };

/** What happened in the cluster, for {@link Plugin.mayCure}. */
export type ClusterEvent =
  /** It is new, or its labels, taints, cordon, features or allocatable resources are. */
  | { readonly type: 'node-changed'; readonly node: NodeInfo }
  /** Its domains may be gone with it, and the pods on it count no more. */
  | { readonly type: 'node-gone' }
  /** It was bound, or is about to be. */
  | { readonly type: 'pod-placed'; readonly node: NodeInfo; readonly pod: PodInfo }
  /** It was deleted, has ended, or is another one by labels or requests: then it is placed right after. */
  | { readonly type: 'pod-gone'; readonly node: NodeInfo; readonly pod: PodInfo }
  | { readonly type: 'namespace-changed' }
  /** `claim`: namespace/name of one that has changed; undefined: there may be another volume for any of them. */
  | { readonly type: 'volume-changed'; readonly claim: string | undefined }
  /** The same for ResourceClaims and devices. */
  | { readonly type: 'devices-changed'; readonly claim: string | undefined };

/** For `postFilter`: why the pod fits nowhere, and ways to ask again. */
export interface Rescue {
  readonly cluster: ClusterView;
  /** Nodes where room could be made, in lists of those that were refused for the same reasons. */
  readonly curable: readonly (readonly NodeInfo[])[];
  /** Where others were preempted for the pod before. */
  readonly nominatedNode: NodeInfo | undefined;
  /** Asks all filters about the cluster as it is, for use in `cluster.whatIf`. */
  refusalOf(pod: PodInfo, node: NodeInfo): Refusal | undefined;
  /** A quick look, outside of `whatIf`: a rule about pods on other nodes refuses this one, and by its `mayCure` no pod that leaves here changes that. */
  staysRefused(node: NodeInfo): boolean;
}

/** Room that could be made. */
export interface Way {
  readonly node: NodeInfo;
  readonly victims: readonly PodInfo[];
  /** How many of them no disruption budget allows. */
  readonly violations: number;
}

export interface Rescued {
  /** Where the pod may go once the victims have left; absent: nothing can be done. */
  readonly nodeName?: string | undefined;
  readonly victims?: readonly PodInfo[] | undefined;
  /** All ways that were found, the best first, for those who have a say in it. */
  readonly candidates?: readonly Way[] | undefined;
  /** Follows the refusal in what users read. */
  readonly message?: string | undefined;
}

export interface Placement {
  readonly pod: PodInfo;
  readonly nodeName: string;
}

export interface Plugin<State = unknown, ScoreState = unknown> {
  /** As in KubeSchedulerConfiguration. */
  readonly name: string;

  /** PreEnqueue: why the pod may not be tried yet. It is asked again when the pod changes. */
  preEnqueue?(pod: PodInfo): string | undefined;
  /** QueueSort: negative if `a` comes first. Only one plugin has it. */
  compare?(a: PodInfo, b: PodInfo): number;

  /** PreFilter: works out once what `filter` needs for all nodes. Who skips a pod is not asked again while victims are tried for it. */
  preFilter?(pod: PodInfo, cluster: ClusterView): PreFiltered<State>;
  /** Filter: why the pod cannot run there. */
  filter?(pod: PodInfo, node: NodeInfo, state: State): Refusal | undefined;
  /**
   * Promises that `filter` looks only at labels, taints, cordon and features of the node, and treats pods with the same text
   * alike. They share one answer for each node.
   */
  sharedBy?(pod: PodInfo): string;
  /** Promises that `filter` looks only at the node and the pods on it, and treats pods with the same text alike. */
  localBy?(pod: PodInfo): string;
  /** PostFilter: the pod fits nowhere. The first plugin that finds a way ends the search. */
  postFilter?(pod: PodInfo, rescue: Rescue): Rescued | undefined;

  /** PreScore: once for all nodes that are left; undefined: `score` would not tell them apart. */
  preScore?(pod: PodInfo, nodes: readonly NodeInfo[], cluster: ClusterView): ScoreState | undefined;
  /** Score: higher is better. Between 0 and 100, here or after `normalize`; only {@link wholePoints} count. */
  score?(pod: PodInfo, node: NodeInfo, state: ScoreState): number;
  /** Brings the scores of all nodes between 0 and 100, in place. */
  normalize?(scores: Float64Array): void;

  /** Reserve: the pod will go there. For pods of a group it is called and taken back once before, to see whether all fit. */
  reserve?(pod: PodInfo, node: NodeInfo): void;
  /** Takes back `reserve`; also called if it never was. */
  unreserve?(pod: PodInfo, node: NodeInfo): void;
  /** Permit: why the pod may not go there after all, at once or when that is known. */
  permit?(pod: PodInfo, node: NodeInfo): undefined | string | Promise<string | undefined>;
  /** PreBindPreFlight: false: `preBind` has nothing to do for this pod, so it need not wait. */
  preBindPreFlight?(placement: Placement): boolean;
  /** PreBind: what has to be done before. A rejection takes the pod back into the queue. */
  preBind?(placement: Placement): Promise<void>;
  /** Bind: all at once; one error or undefined for each. Only one plugin has it. */
  bind?(placements: readonly Placement[]): Promise<readonly (Error | undefined)[]>;
  /** PostBind: for information. */
  postBind?(placement: Placement): void;

  /** Which events may end a refusal by this plugin; absent: all. */
  readonly curedBy?: readonly ClusterEvent['type'][];
  /** Looks closer at one of them: may it end the refusal of this pod? Absent: it may. */
  mayCure?(event: ClusterEvent, pod: PodInfo): boolean;
}

export const looksAtOneNode = ({ localBy, sharedBy }: Plugin): boolean =>
  localBy !== undefined || sharedBy !== undefined;

/** Whether the event may end the plugin's refusal of the pod. */
export const mayBeCured = (plugin: Plugin, event: ClusterEvent, pod: PodInfo): boolean =>
  (plugin.curedBy?.includes(event.type) ?? true) && (plugin.mayCure?.(event, pod) ?? true);

export const maxScore = 100;

/** As kube-scheduler counts, so that the same nodes come out best. What a division has left a hair short is whole. */
export const wholePoints = (score: number) => Math.floor(score + 1e-9);

/** Checks that the parts of a plugin agree on their state; the framework only carries it. */
export function definePlugin<State, ScoreState = undefined>(plugin: Plugin<State, ScoreState>): Plugin {
  return plugin as Plugin;
}

export const refusal = (reason: string): Refusal => ({ reasons: [reason], isFinal: false });
export const finalRefusal = (reason: string): Refusal => ({ reasons: [reason], isFinal: true });

/** The highest becomes 100, the others keep their proportion. */
export function scaleToBest(scores: Float64Array): void {
  let best = 0;
  for (const score of scores) if (score > best) best = score;
  if (best > 0) for (let i = 0; i < scores.length; i++) scores[i]! *= maxScore / best;
}

/** For scores that count what is bad: 0 becomes 100, the most becomes 0. */
export function scaleFromWorst(scores: Float64Array): void {
  scaleToBest(scores);
  for (let i = 0; i < scores.length; i++) scores[i] = maxScore - wholePoints(scores[i]!);
}
