/** The default plugins, with kube-scheduler's order and weights. */
import type { NodeAffinity } from '../../api/generated/types/core-v1.ts';
import type { ApiClient } from '../../client/types.ts';
import type { Enabled } from '../framework/framework.ts';
import { defaultBinder } from './default-binder/index.ts';
import { defaultPreemption, type PreemptionOptions } from './default-preemption/index.ts';
import { type DynamicResourcesOptions, dynamicResources } from './dynamic-resources/index.ts';
import { imageLocality } from './image-locality/index.ts';
import { type InterPodAffinityOptions, interPodAffinity } from './inter-pod-affinity/index.ts';
import { nodeAffinity } from './node-affinity/index.ts';
import { nodeDeclaredFeatures } from './node-declared-features/index.ts';
import { nodeName } from './node-name/index.ts';
import { nodePorts } from './node-ports/index.ts';
import { balancedAllocation } from './node-resources/balanced-allocation.ts';
import { nodeResourcesFit } from './node-resources/fit.ts';
import type { ScoringStrategy } from './node-resources/strategies.ts';
import { nodeUnschedulable } from './node-unschedulable/index.ts';
import { nodeVolumeLimits } from './node-volume-limits/index.ts';
import { type DefaultConstraint, podTopologySpread } from './pod-topology-spread/index.ts';
import { prioritySort } from './priority-sort/index.ts';
import { schedulingGates } from './scheduling-gates/index.ts';
import { taintToleration } from './taint-toleration/index.ts';
import { type VolumeBindingOptions, volumeBinding } from './volume-binding/index.ts';
import { volumeRestrictions } from './volume-restrictions/index.ts';
import { volumeZone } from './volume-zone/index.ts';

export interface PluginOptions
  extends PreemptionOptions,
    VolumeBindingOptions,
    InterPodAffinityOptions,
    DynamicResourcesOptions {
  /** For DefaultBinder, which throws if it has to bind a pod without a client. */
  readonly client?: Pick<ApiClient, 'bind'> | undefined;
  /** For NodeResourcesFit: how nodes are scored. */
  readonly scoringStrategy?: ScoringStrategy | undefined;
  /** For NodeResourcesFit: resources that its filter does not check, because other components manage them. */
  readonly ignoredResources?: readonly string[] | undefined;
  /** For NodeResourcesFit: ignores all resources whose names have one of these domains. */
  readonly ignoredResourceGroups?: readonly string[] | undefined;
  /** For NodeResourcesBalancedAllocation: the resources to balance. */
  readonly balancedResources?: readonly string[] | undefined;
  /** For NodeAffinity: an affinity that applies to every pod of the profile. */
  readonly addedAffinity?: NodeAffinity | undefined;
  /** For PodTopologySpread: the constraints of pods that declare none. */
  readonly defaultConstraints?: readonly DefaultConstraint[] | undefined;
}

export function defaultPlugins(options: PluginOptions = {}): Enabled[] {
  return [
    { plugin: schedulingGates },
    { plugin: prioritySort },
    { plugin: nodeName },
    { plugin: nodeUnschedulable },
    { plugin: taintToleration, weight: 3 },
    { plugin: nodeAffinity(options.addedAffinity), weight: 2 },
    { plugin: nodePorts },
    {
      plugin: nodeResourcesFit(
        options.scoringStrategy,
        options.ignoredResources,
        options.ignoredResourceGroups,
        options.devices,
      ),
    },
    { plugin: volumeRestrictions(options.volumes) },
    { plugin: nodeVolumeLimits(options.volumes) },
    { plugin: volumeBinding(options) },
    { plugin: volumeZone(options.volumes) },
    { plugin: podTopologySpread(options.defaultConstraints), weight: 2 },
    { plugin: interPodAffinity(options), weight: 2 },
    { plugin: dynamicResources(options), weight: 2 },
    { plugin: defaultPreemption(options) },
    { plugin: balancedAllocation(options.balancedResources, options.devices) },
    { plugin: imageLocality },
    { plugin: defaultBinder(options.client) },
    { plugin: nodeDeclaredFeatures },
  ];
}
