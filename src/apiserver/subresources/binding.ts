/** POST to `pods/NAME/binding`: assigns a pod to a node, once. */
import type { Binding, Pod, PodCondition } from '../../api/generated/types/core-v1.ts';
import { matches } from '../../api/kinds/checks.ts';
import { fieldInvalid, fieldRequired, invalid } from '../../api/meta/field-error.ts';
import { dns1123Subdomain } from '../../api/meta/names.ts';
import { validateAnnotations, validateLabels } from '../../api/meta/object-meta.ts';
import { ApiError } from '../../api/status.ts';
import { withMembers } from '../../api/storage-codec.ts';
import type { KubernetesObject } from '../../api/types.ts';
import { assert } from '../../lib/assert.ts';
import { admissionRequest } from '../admission/request.ts';
import type { Body, WriteRequestOptions } from '../body.ts';
import { changeObject } from '../change-object.ts';
import type { ApiCore } from '../core.ts';
import { decodeObject } from '../decode-object.ts';
import { conflict } from '../errors.ts';
import { timestamp } from '../object-meta.ts';
import { decodeLean } from '../object-record.ts';
import { authorize, type NamedTarget, resolve } from '../target.ts';
import type { RequestContext } from '../types.ts';

const bindingKind = { group: '', version: 'v1', kind: 'Binding', schema: 'io.k8s.api.core.v1.Binding' } as const;

/** The resource name that conflict messages use. */
const bindingResource = { group: '', resource: 'pods/binding' } as const;

export async function bindPod(
  core: ApiCore,
  context: RequestContext,
  target: NamedTarget,
  body: Body,
  options: WriteRequestOptions = {},
): Promise<void> {
  const definition = resolve(core, target, 'create');
  await authorize(core, context, target, 'create');
  const binding = decodeObject(core, bindingKind, body, context) as KubernetesObject & Binding;
  const { name, namespace } = target;
  const dryRun = options.dryRun === true;
  const request = admissionRequest(context, {
    operation: 'CREATE',
    definition,
    subresource: target.subresource,
    namespace,
    name,
    dryRun,
    object: binding,
    kind: bindingKind,
    options,
  });
  await core.admission.mutate(request);
  await core.admission.validate(request);
  const nodeName = nodeOf(binding, target.name);
  await changeObject(core, context, {
    definition,
    namespace,
    name,
    dryRun,
    change(current) {
      const pod = decodeLean(current) as KubernetesObject & Pod;
      checkAssignable(pod, binding);
      const object = assigned(pod, nodeName, binding, core.clock.nowMs());
      // Thousands of pods may be bound at once, so the unchanged parts are neither decoded nor re-encoded.
      const { annotations, labels } = binding.metadata ?? {};
      const metadata = {
        annotations: annotations && object.metadata?.annotations,
        labels: labels && object.metadata?.labels,
      };
      const bytes = withMembers(current.value, metadata, { nodeName }, object.status!);
      assert(bytes, 'a stored pod has a spec', { name });
      return { type: 'put', object, bytes };
    },
  });
}

function nodeOf(binding: Binding, podName: string): string {
  const { target, metadata } = binding;
  if (metadata?.name && metadata.name !== podName) {
    throw new ApiError('BadRequest', 'name in URL does not match name in Binding object');
  }
  if (target?.kind && target.kind !== 'Node') {
    throw invalid(bindingKind, podName, [fieldInvalid('target.kind', target.kind, 'must be empty or "Node"')]);
  }
  if (!target?.name) throw invalid(bindingKind, podName, [fieldRequired('target.name')]);
  // These values are copied into the pod without pod validation, so validate them here.
  const errors = [
    ...matches('target.name', target.name, dns1123Subdomain),
    ...validateLabels(metadata?.labels, 'metadata.labels'),
    ...validateAnnotations(metadata?.annotations, 'metadata.annotations'),
  ];
  if (errors.length > 0) throw invalid(bindingKind, podName, errors);
  return target.name;
}

function checkAssignable(pod: Pod, binding: Binding): void {
  const { name = '', uid, resourceVersion, deletionTimestamp } = pod.metadata ?? {};
  const wanted = binding.metadata ?? {};
  if ((wanted.uid && wanted.uid !== uid) || (wanted.resourceVersion && wanted.resourceVersion !== resourceVersion)) {
    throw conflict(bindingResource, name, 'the uid or resourceVersion in the Binding does not match that of the pod');
  }
  if (deletionTimestamp) {
    throw conflict(bindingResource, name, `pod ${name} is being deleted, cannot be assigned to a host`);
  }
  if (pod.spec?.nodeName) {
    throw conflict(bindingResource, name, `pod ${name} is already assigned to node "${pod.spec.nodeName}"`);
  }
  if ((pod.spec?.schedulingGates?.length ?? 0) > 0) {
    throw conflict(bindingResource, name, `pod ${name} has non-empty .spec.schedulingGates`);
  }
}

/** Returns the bound pod as a new object that shares its unchanged parts with `pod`. */
function assigned(
  pod: KubernetesObject & Pod,
  nodeName: string,
  { metadata: wanted = {} }: Binding,
  nowMs: number,
): KubernetesObject & Pod {
  const scheduled: PodCondition = { type: 'PodScheduled', status: 'True', lastTransitionTime: timestamp(nowMs) };
  const { nominatedNodeName: _, conditions = [], ...status } = pod.status ?? {};
  const others = conditions.filter((condition) => condition.type !== scheduled.type);
  const { annotations, labels } = wanted;
  const metadata = {
    ...pod.metadata,
    ...(annotations && { annotations: { ...pod.metadata?.annotations, ...annotations } }),
    ...(labels && { labels: { ...pod.metadata?.labels, ...labels } }),
  };
  return {
    ...pod,
    metadata,
    spec: { ...pod.spec, nodeName } as NonNullable<Pod['spec']>,
    status: { ...status, conditions: [...others, scheduled] },
  } as KubernetesObject & Pod;
}
