/** The plugin arguments of a KubeSchedulerConfiguration, and their translation to options of `defaultPlugins`. */
import type { NodeAffinity } from '../../api/generated/types/core-v1.ts';
import { checkFields } from '../../lib/config/check-fields.ts';
import { ConfigError } from '../../lib/config/config-error.ts';
import { type Field, type Fields, largest } from '../../lib/config/fields.ts';
import { timeoutMsOf } from '../extenders/configuration.ts';
import type { PluginOptions } from '../plugins/index.ts';
import type { ScoringStrategy, ShapePoint } from '../plugins/node-resources/strategies.ts';
import { field, needed, objects, percent, text } from './fields.ts';

/** The validated arguments, by plugin name. */
export interface PluginArguments {
  readonly NodeResourcesFit?: {
    readonly scoringStrategy?: ScoringStrategy;
    readonly ignoredResources?: readonly string[];
    readonly ignoredResourceGroups?: readonly string[];
  };
  readonly NodeResourcesBalancedAllocation?: { readonly resources?: readonly { readonly name: string }[] };
  readonly NodeAffinity?: { readonly addedAffinity?: NodeAffinity };
  readonly InterPodAffinity?: {
    readonly hardPodAffinityWeight?: number;
    readonly ignorePreferredTermsOfExistingPods?: boolean;
  };
  readonly PodTopologySpread?: {
    readonly defaultingType?: string;
    readonly defaultConstraints?: readonly {
      readonly topologyKey: string;
      readonly maxSkew: number;
      readonly whenUnsatisfiable: string;
    }[];
  };
  readonly VolumeBinding?: { readonly bindTimeoutSeconds?: number; readonly shape?: readonly ShapePoint[] };
  readonly DynamicResources?: { readonly filterTimeout?: string; readonly bindingTimeout?: string };
  readonly DefaultPreemption?: {
    readonly minCandidateNodesPercentage?: number;
    readonly minCandidateNodesAbsolute?: number;
  };
}

/** About the longest delay that a Node.js timer supports. */
const maxTimeoutSeconds = 24 * 24 * 3_600;

const texts = field({ type: 'list', of: text });
const resources = field(objects({ name: needed(text), weight: field({ type: 'number', min: 1, max: largest }) }));
const points = objects({
  utilization: needed({ type: 'number', min: 0, max: 100 }),
  score: needed({ type: 'number', min: 0, max: 10 }),
} satisfies Record<keyof ShapePoint, Field>);
const requirements = field(
  objects({
    key: needed(text),
    operator: needed({ type: 'text', values: ['In', 'NotIn', 'Exists', 'DoesNotExist', 'Gt', 'Lt'] }),
    values: texts,
  }),
);
const term: Fields = { matchExpressions: requirements, matchFields: requirements };

const argumentFields: Readonly<Record<string, Fields>> = {
  NodeResourcesFit: {
    scoringStrategy: field({
      type: 'object',
      fields: {
        type: needed({ type: 'text', values: ['LeastAllocated', 'MostAllocated', 'RequestedToCapacityRatio'] }),
        resources,
        requestedToCapacityRatio: field({ type: 'object', fields: { shape: needed(points) } }),
      },
    }),
    ignoredResources: texts,
    ignoredResourceGroups: texts,
  },
  NodeResourcesBalancedAllocation: { resources },
  NodeAffinity: {
    addedAffinity: field({
      type: 'object',
      fields: {
        requiredDuringSchedulingIgnoredDuringExecution: field({
          type: 'object',
          fields: { nodeSelectorTerms: needed(objects(term)) },
        }),
        preferredDuringSchedulingIgnoredDuringExecution: field(
          objects({
            weight: needed({ type: 'number', min: 1, max: 100 }),
            preference: needed({ type: 'object', fields: term }),
          }),
        ),
      },
    }),
  },
  InterPodAffinity: { hardPodAffinityWeight: percent, ignorePreferredTermsOfExistingPods: field({ type: 'boolean' }) },
  PodTopologySpread: {
    defaultingType: field({ type: 'text', values: ['System', 'List'] }),
    defaultConstraints: field(
      objects({
        topologyKey: needed(text),
        maxSkew: needed({ type: 'number', min: 1, max: largest }),
        whenUnsatisfiable: needed({ type: 'text', values: ['DoNotSchedule', 'ScheduleAnyway'] }),
      }),
    ),
  },
  VolumeBinding: {
    bindTimeoutSeconds: field({ type: 'number', min: 0, max: maxTimeoutSeconds }),
    shape: field(points),
  },
  DynamicResources: { filterTimeout: field(text), bindingTimeout: field(text) },
  DefaultPreemption: {
    minCandidateNodesPercentage: percent,
    minCandidateNodesAbsolute: field({ type: 'number', min: 0, max: largest }),
  },
} satisfies Record<keyof PluginArguments, Fields>;

/** kube-scheduler includes these fields in the configuration that it prints. */
const typeFields: Fields = { apiVersion: field(text), kind: field(text) };

/**
 * Validates one plugin's arguments. `file` is used in messages.
 *
 * @throws ConfigError
 */
export function checkArguments(
  plugin: string,
  args: unknown,
  file: string,
  onUnknown: (message: string) => void,
): void {
  if (!Object.hasOwn(argumentFields, plugin)) {
    onUnknown(
      `${file}: the arguments of ${plugin} are ignored: this version has no plugin of that name that takes arguments`,
    );
    return;
  }
  const where = `${file}: arguments of ${plugin}`;
  const fields = { ...typeFields, ...argumentFields[plugin] };
  const { filterTimeout, bindingTimeout } = checkFields(args, fields, { file: where, folder: '', onUnknown });
  if (plugin === 'DynamicResources' && filterTimeout !== undefined && !(timeoutMsOf(String(filterTimeout)) >= 0))
    throw new ConfigError(
      `${where}: filterTimeout is ${JSON.stringify(filterTimeout)}, but must be a duration such as 10s`,
    );
  if (plugin !== 'DynamicResources' || bindingTimeout === undefined) return;
  const seconds = timeoutMsOf(String(bindingTimeout)) / 1_000;
  if (!(seconds >= 1 && seconds <= maxTimeoutSeconds))
    throw new ConfigError(
      `${where}: bindingTimeout is ${JSON.stringify(bindingTimeout)}, but must be a duration from 1s to ${maxTimeoutSeconds / 3_600}h`,
    );
}

export function optionsOf(args: PluginArguments): PluginOptions {
  const { NodeResourcesFit: fit, InterPodAffinity: affinity, DefaultPreemption: preemption } = args;
  const { defaultingType, defaultConstraints = [] } = args.PodTopologySpread ?? {};
  const constraints = defaultConstraints.map(({ whenUnsatisfiable, ...constraint }) => ({
    ...constraint,
    isHard: whenUnsatisfiable === 'DoNotSchedule',
  }));
  const { filterTimeout, bindingTimeout } = args.DynamicResources ?? {};
  const balanced = args.NodeResourcesBalancedAllocation?.resources?.map(({ name }) => name);
  return {
    scoringStrategy: fit?.scoringStrategy,
    ignoredResources: fit?.ignoredResources,
    ignoredResourceGroups: fit?.ignoredResourceGroups,
    balancedResources: balanced?.length ? balanced : undefined,
    addedAffinity: args.NodeAffinity?.addedAffinity,
    hardPodAffinityWeight: affinity?.hardPodAffinityWeight,
    ignorePreferredTermsOfExistingPods: affinity?.ignorePreferredTermsOfExistingPods,
    defaultConstraints: defaultingType === 'List' ? constraints : undefined,
    bindTimeoutSeconds: args.VolumeBinding?.bindTimeoutSeconds,
    storageShape: args.VolumeBinding?.shape,
    bindingTimeoutMs: bindingTimeout === undefined ? undefined : timeoutMsOf(bindingTimeout),
    filterTimeoutMs: filterTimeout === undefined ? undefined : timeoutMsOf(filterTimeout),
    minCandidateNodesPercentage: preemption?.minCandidateNodesPercentage,
    minCandidateNodesAbsolute: preemption?.minCandidateNodesAbsolute,
  };
}
