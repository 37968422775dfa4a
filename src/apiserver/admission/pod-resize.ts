/**
 * Rejects a resize that the pod's node cannot perform, because the node does not exist, is too small, does not run
 * Linux or lacks a required feature (Kubernetes' "PodResizeValidator" and "NodeDeclaredFeatureValidator").
 */
import type { Node, Pod, PodSpec } from '../../api/generated/types/core-v1.ts';
import { compareQuantities, milliValue, parseQuantity, unitValue } from '../../api/meta/quantity.ts';
import { podAmounts } from '../../api/quota/pod-amounts.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { Store } from '../../store/types.ts';
import { forbidden } from '../errors.ts';
import { findStored, same } from './node-rules/rule.ts';
import { isAbout, objectOf } from './scope.ts';
import type { AdmissionPlugin } from './types.ts';

/** For each declared node feature, the part of the spec that a resize can change only with that feature. */
const resizedBy: Readonly<Record<string, (spec: PodSpec) => unknown>> = {
  InPlacePodLevelResourcesVerticalScaling: (spec) => spec.resources,
  InPlacePodVerticalScalingInitContainers: (spec) =>
    spec.initContainers?.filter(({ restartPolicy }) => restartPolicy !== 'Always').map((one) => one.resources),
};

export function podResize(store: Pick<Store, 'get'>): AdmissionPlugin {
  return {
    name: 'PodResizeValidator',
    handles: (scope) => isAbout(scope, resources.pods) && scope.subresource === 'resize',
    validate(request) {
      const { spec } = objectOf<Pod>(request);
      const old = (request.oldObject as Pod).spec!;
      if (!spec?.nodeName || same(spec, old)) return;
      const refusal = (why: string, cause?: string) => {
        const { message, details } = forbidden(request.definition, request.name, why);
        return new ApiError('Forbidden', message, { ...details, ...(cause && { causes: [{ reason: cause }] }) });
      };
      const name = spec.nodeName;
      const node = findStored<Node>(store, resources.nodes, undefined, name);
      if (!node) throw refusal(`node "${name}" not found`);
      const missing = Object.entries(resizedBy)
        .filter(([feature, part]) => !same(part(spec), part(old)) && !node.status?.declaredFeatures?.includes(feature))
        .map(([feature]) => feature);
      if (missing.length > 0) {
        throw refusal(`pod update requires features ${missing.join(', ')} which are not available on node "${name}"`);
      }
      const os = node.metadata?.labels?.['kubernetes.io/os'] ?? 'linux';
      if (os !== 'linux') {
        throw refusal(`pod resize is only supported on linux nodes, node "${name}" is "${os}"`, 'UnsupportedPlatform');
      }
      const lacking = shortfalls(spec, node);
      if (lacking.length === 0) return;
      throw refusal(`node didn't have enough allocatable resources: ${lacking.join('; ')}`, 'NodeCapacity');
    },
  };
}

function shortfalls(spec: PodSpec, { status }: Node): string[] {
  const requests = podAmounts({ spec }, 'requests');
  return Object.entries({ cpu: milliValue, memory: unitValue }).flatMap(([name, toNumber]) => {
    const requested = requests[name];
    const allocatable = parseQuantity(String(status?.allocatable?.[name] ?? 0));
    if (!requested || compareQuantities(requested, allocatable) <= 0) return [];
    return [`${name}, requested: ${toNumber(requested)}, allocatable: ${toNumber(allocatable)}`];
  });
}
