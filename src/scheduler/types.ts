/** The scheduler's compact, pre-parsed representation of pods and nodes. Plugins must not modify it. */
import type { NodeSelectorTerm, PreferredSchedulingTerm, Taint, Toleration } from '../api/generated/types/core-v1.ts';
import type { DeviceClaimUse } from '../api/meta/device-claims.ts';
import type { LabelRequirements } from '../api/meta/label-selector.ts';
import type { PodMatcher } from './cluster/matcher.ts';
import type { NodeColumns } from './cluster/node-table.ts';

// Release faf274d exports these types from here.
export type { FilterPlugin, ScorePlugin } from '../released/scheduler/types.ts';

export type Labels = Readonly<Record<string, string>>;

/**
 * Amounts of resources: CPU in millicores, and everything else in its base unit. CPU and memory are fields because
 * every decision reads them.
 */
export interface Amounts {
  readonly cpu: number;
  readonly memory: number;
  readonly others: ReadonlyMap<string, number>;
}

export interface ClaimUse {
  readonly name: string;
  /** Whether the claim comes from a generic ephemeral volume, and so is created for this pod alone. */
  readonly isEphemeral: boolean;
}

/** One container's request for a resource that a DeviceClass may provide. */
export interface ExtendedRequest {
  readonly resource: string;
  readonly count: number;
  /** Index of the container, with init containers first. */
  readonly container: number;
  /** Index of the resource among the container's sorted requests. */
  readonly position: number;
  /** Whether the container exits before the next one starts. False for a sidecar. */
  readonly isInit: boolean;
}

export interface HostPort {
  readonly protocol: string;
  readonly ip: string;
  readonly port: number;
}

/** A `PodAffinityTerm`: the pods that it matches, and the label whose values are the topology domains. */
export interface AffinityTerm {
  readonly matcher: PodMatcher;
  readonly topologyKey: string;
  /** The term's weight: 1 for a required term, and negative for preferred anti-affinity. */
  readonly weight: number;
}

export interface SpreadConstraint {
  readonly matcher: PodMatcher;
  /** Whether the constraint's selector matches the pod itself. */
  readonly matchesItself: boolean;
  readonly topologyKey: string;
  readonly maxSkew: number;
  readonly minDomains: number;
  readonly honorsAffinity: boolean;
  readonly honorsTaints: boolean;
}

/**
 * The scheduling properties that identical pods, such as those of one owner, can share. Per-pod state, such as
 * scheduling gates, is in `PodInfo`.
 */
export interface PodShape {
  /** An ID that is equal only for identical pods. */
  readonly id: string;
  readonly namespace: string;
  readonly schedulerName: string;
  readonly labels: Labels;
  /** Uid of the controlling owner. */
  readonly ownerUid: string | undefined;
  /** Whether the owner is a ReplicaSet, a StatefulSet or a ReplicationController. */
  readonly isReplica: boolean;
  /** The pod's keys in a matcher index; see cluster/matcher.ts. */
  readonly marks: readonly string[];
  readonly priority: number;
  /** Whether `preemptionPolicy` is not `Never`. */
  readonly preempts: boolean;
  readonly requests: Amounts;
  /** The requests used for scoring, with defaults in place of missing CPU or memory requests. */
  readonly scoredUse: { readonly cpu: number; readonly memory: number };
  readonly hostPorts: readonly HostPort[];
  readonly images: readonly string[];
  readonly nodeSelector: LabelRequirements;
  /** A node must match one of these terms. Undefined allows any node. */
  readonly requiredNodes: readonly NodeSelectorTerm[] | undefined;
  readonly preferredNodes: readonly PreferredSchedulingTerm[];
  readonly tolerations: readonly Toleration[];
  readonly affinity: readonly AffinityTerm[];
  readonly antiAffinity: readonly AffinityTerm[];
  /** The preferred affinity and anti-affinity terms. Anti-affinity terms have negative weights. */
  readonly preferredAffinity: readonly AffinityTerm[];
  /** The `DoNotSchedule` constraints. */
  readonly hardSpread: readonly SpreadConstraint[];
  /** The `ScheduleAnyway` constraints. */
  readonly softSpread: readonly SpreadConstraint[];
  /** The pod's PersistentVolumeClaims. */
  readonly claims: readonly ClaimUse[];
  /** The pod's ResourceClaims. */
  readonly deviceClaims: readonly DeviceClaimUse[];
  readonly extendedRequests: readonly ExtendedRequest[];
  /** The features that a node must list in `status.declaredFeatures`. */
  readonly requiredFeatures: readonly string[];
  /** Whether `requests` differ from the spec because a resize is in progress. */
  readonly isResizing: boolean;
  /** Cache keys for the node selector with the required affinity, and for the tolerations. */
  readonly nodesId: string;
  readonly tolerationsId: string;
}

export interface PodInfo {
  /** `namespace/name`. */
  readonly key: string;
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  /** The pod's node, or empty while it is not bound. */
  readonly nodeName: string;
  readonly priority: number;
  /** The names of the pod's scheduling gates. */
  readonly gates: readonly string[];
  /** The pod's start time, or else its creation time, in Unix milliseconds. */
  readonly startedAtMs: number;
  /** Whether the pod is being deleted, or was chosen as a victim. */
  readonly isEnding: boolean;
  readonly shape: PodShape;
}

/** The properties read from a Node object. */
export interface NodeFacts {
  readonly name: string;
  readonly labels: Labels;
  readonly taints: readonly Taint[];
  readonly unschedulable: boolean;
  readonly declaredFeatures: readonly string[];
  readonly allocatable: Amounts;
  /** The maximum number of pods; infinite if the node reports no limit. */
  readonly maxPods: number;
  /** The sizes of the node's images in bytes, by name. */
  readonly images: ReadonlyMap<string, number>;
}

export interface NodeInfo extends NodeFacts {
  /** A small array index that is unique among the current nodes. */
  readonly slot: number;
  /** The number of changes to the node or its pods so far. */
  readonly changes: number;
  /** The resource figures of all nodes, by slot. */
  readonly columns: NodeColumns;
  /** `requested` and `scoredUse` are sums over `pods`. */
  readonly requested: Amounts;
  readonly scoredUse: { readonly cpu: number; readonly memory: number };
  readonly pods: ReadonlyMap<string, PodInfo>;
  /** The lowest priority among `pods`; infinite if there are none. */
  readonly leastPriority: number;
  /** The pods that use host ports. */
  readonly podsWithPorts: ReadonlySet<PodInfo>;
}

/** @deprecated Use src/scheduler/framework/plugin.ts. */
export const maxScore = 100;
