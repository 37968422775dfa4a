/** What the scheduler keeps of pods and nodes: compact, and parsed once. Plugins read it and never change it. */
import type { NodeSelectorTerm, PreferredSchedulingTerm, Taint, Toleration } from '../api/generated/types/core-v1.ts';
import type { DeviceClaimUse } from '../api/meta/device-claims.ts';
import type { LabelRequirements } from '../api/meta/label-selector.ts';
import type { PodMatcher } from './cluster/matcher.ts';
import type { NodeColumns } from './cluster/node-table.ts';

export type Labels = Readonly<Record<string, string>>;

/** cpu in millicores, all else in its base unit. The two that every pod is asked about are fields. */
export interface Amounts {
  readonly cpu: number;
  readonly memory: number;
  readonly others: ReadonlyMap<string, number>;
}

export interface ClaimUse {
  readonly name: string;
  /** It is made for this pod alone. */
  readonly isEphemeral: boolean;
}

/** What one container requests of a resource that a DeviceClass may provide. */
export interface ExtendedRequest {
  readonly resource: string;
  readonly count: number;
  /** Index of the container, with init containers first. */
  readonly container: number;
  /** Index of the resource among the container's sorted requests. */
  readonly position: number;
  /** It ends before the next container starts. A sidecar does not. */
  readonly isInit: boolean;
}

export interface HostPort {
  readonly protocol: string;
  readonly ip: string;
  readonly port: number;
}

/** A `PodAffinityTerm`: the pods that are meant, and the label whose values are the domains. */
export interface AffinityTerm {
  readonly matcher: PodMatcher;
  readonly topologyKey: string;
  /** 1 for a required one. */
  readonly weight: number;
}

export interface SpreadConstraint {
  readonly matcher: PodMatcher;
  /** The pod itself is one of those that are counted. */
  readonly matchesItself: boolean;
  readonly topologyKey: string;
  readonly maxSkew: number;
  readonly minDomains: number;
  readonly honorsAffinity: boolean;
  readonly honorsTaints: boolean;
}

/** Everything about a pod on which decisions rest. Identical pods (of one owner, say) share one. */
export interface PodShape {
  /** Equal for identical pods only. */
  readonly id: string;
  readonly namespace: string;
  readonly schedulerName: string;
  readonly labels: Labels;
  /** Uid of the controlling owner. */
  readonly ownerUid: string | undefined;
  /** That owner is a ReplicaSet, a StatefulSet or a ReplicationController. */
  readonly isReplica: boolean;
  /** Where an index of matchers looks for it. */
  readonly marks: readonly string[];
  readonly priority: number;
  /** Its `preemptionPolicy` is not `Never`. */
  readonly preempts: boolean;
  readonly requests: Amounts;
  /** The same for scoring: a pod that asks for no cpu or memory counts with an assumed amount. */
  readonly scoredUse: { readonly cpu: number; readonly memory: number };
  readonly hostPorts: readonly HostPort[];
  readonly images: readonly string[];
  readonly nodeSelector: LabelRequirements;
  /** Alternatives; undefined: any node. */
  readonly requiredNodes: readonly NodeSelectorTerm[] | undefined;
  readonly preferredNodes: readonly PreferredSchedulingTerm[];
  readonly tolerations: readonly Toleration[];
  readonly affinity: readonly AffinityTerm[];
  readonly antiAffinity: readonly AffinityTerm[];
  /** Negative weights: rather not there. */
  readonly preferredAffinity: readonly AffinityTerm[];
  /** `DoNotSchedule`. */
  readonly hardSpread: readonly SpreadConstraint[];
  /** `ScheduleAnyway`. */
  readonly softSpread: readonly SpreadConstraint[];
  /** PersistentVolumeClaims of its namespace. */
  readonly claims: readonly ClaimUse[];
  /** ResourceClaims of its namespace. */
  readonly deviceClaims: readonly DeviceClaimUse[];
  readonly extendedRequests: readonly ExtendedRequest[];
  /** What a node must list in `status.declaredFeatures`. */
  readonly requiredFeatures: readonly string[];
  /** `requests` differ from the spec, because a resize is not complete. */
  readonly isResizing: boolean;
  /** Texts that stand for the node selector with the required affinity, and for the tolerations. */
  readonly nodesId: string;
  readonly tolerationsId: string;
}

export interface PodInfo {
  /** `namespace/name`. */
  readonly key: string;
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  /** Empty while not bound. */
  readonly nodeName: string;
  readonly priority: number;
  /** Of its scheduling gates. */
  readonly gates: readonly string[];
  /** Milliseconds since 1970 at which it started to run, or was created. */
  readonly startedAtMs: number;
  /** It is being deleted. */
  readonly isEnding: boolean;
  readonly shape: PodShape;
}

/** What a Node object says. */
export interface NodeFacts {
  readonly name: string;
  readonly labels: Labels;
  readonly taints: readonly Taint[];
  readonly unschedulable: boolean;
  readonly declaredFeatures: readonly string[];
  readonly allocatable: Amounts;
  /** How many pods it takes. */
  readonly maxPods: number;
  /** Bytes by name of the images that it has. */
  readonly images: ReadonlyMap<string, number>;
}

export interface NodeInfo extends NodeFacts {
  /** A small number that no other node has at the time: an index for arrays. */
  readonly slot: number;
  /** How often its pods or what it can give have changed. */
  readonly changes: number;
  /** Where the numbers of all nodes lie by slot. */
  readonly columns: NodeColumns;
  /** Sums over `pods`. */
  readonly requested: Amounts;
  readonly scoredUse: { readonly cpu: number; readonly memory: number };
  readonly pods: ReadonlyMap<string, PodInfo>;
  /** Of `pods`; infinite if there are none. */
  readonly leastPriority: number;
  /** Those of `pods` that have host ports. */
  readonly podsWithPorts: ReadonlySet<PodInfo>;
}
