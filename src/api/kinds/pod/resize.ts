/**
 * The `pods/NAME/resize` subresource, which changes only the CPU and memory of a pod and its containers, and the
 * containers' `resizePolicy`.
 */
import type { FieldError } from '../../definition.ts';
import type { Container, Pod, PodSpec, ResourceRequirements } from '../../generated/types/core-v1.ts';
import { fieldForbidden, fieldInvalid } from '../../meta/field-error.ts';
import { keepAllButStatus, keepField, moveGeneration, sameJson } from '../strategy.ts';
import { hasAmounts, setPodLevelDefaults, validatePodLevelResources } from './pod-level-resources.ts';
import { qosClass } from './qos.ts';
import { validatePod } from './validate.ts';

const mirrorAnnotation = 'kubernetes.io/config.mirror';

type Lists = 'containers' | 'initContainers';

/**
 * Rewrites `pod` in place as the stored pod with the requested resources and resize policies. A container list whose
 * names differ from the stored ones is left as sent, so that {@link validateResize} rejects it.
 */
export function prepareResize(pod: Pod, old: Pod): void {
  const { spec } = pod;
  const wanted = { containers: spec?.containers, initContainers: spec?.initContainers };
  const { labels, annotations } = old.metadata ?? {};
  keepAllButStatus(pod, old);
  keepField(pod, old, 'status');
  pod.metadata = { ...pod.metadata, labels, annotations };
  pod.spec = { ...old.spec, containers: mergeAmounts(wanted.containers, old.spec?.containers) ?? [] };
  const initContainers = mergeAmounts(wanted.initContainers, old.spec?.initContainers);
  if (initContainers) pod.spec.initContainers = initContainers;
  if (spec?.resources) pod.spec.resources = spec.resources;
  setPodLevelDefaults(pod.spec);
  moveGeneration(pod, old);
}

function mergeAmounts(wanted: Container[] | undefined, old: Container[] | undefined): Container[] | undefined {
  if (!wanted || !old || !sameNames(wanted, old)) return wanted;
  return old.map((container, i) => {
    const { resources, resizePolicy } = wanted[i]!;
    const { resources: _, resizePolicy: __, ...rest } = container;
    return { ...rest, ...(resources && { resources }), ...(resizePolicy && { resizePolicy }) };
  });
}

function sameNames(a: readonly Container[], b: readonly Container[]): boolean {
  return a.length === b.length && a.every(({ name }, i) => name === b[i]?.name);
}

export function validateResize(pod: Pod, old: Pod): FieldError[] {
  if (!pod.spec || !old.spec) return [];
  if (old.metadata?.annotations?.[mirrorAnnotation] !== undefined) {
    return [fieldForbidden('', 'static pods cannot be resized')];
  }
  if (old.spec.os?.name === 'windows') return [fieldForbidden('', 'windows pods cannot be resized')];
  // Ignore errors that the stored pod already has, so that a pod that was accepted under looser rules can still be
  // resized.
  const known = new Set(validatePod(old).map((error) => JSON.stringify(error)));
  const errors = validatePod(pod).filter((error) => !known.has(JSON.stringify(error)));
  if (errors.length === 0 && qosClass(pod) !== (old.status?.qosClass ?? qosClass(old))) {
    const detail = 'Pod QOS Class may not change as a result of resizing';
    errors.push(fieldInvalid('spec', old.status?.qosClass ?? '', detail));
  }
  const running = old.status?.containerStatuses?.find(({ state }) => state?.running);
  if (running && !running.resources) {
    errors.push(fieldForbidden('spec', 'Pod running on node without support for resize'));
  }
  errors.push(...validatePodLevel(pod.spec, old.spec));
  for (const list of ['initContainers', 'containers'] as const) {
    const order = validateOrder(pod, old, list);
    if (order.length > 0) return [...errors, ...order];
  }
  for (const list of ['initContainers', 'containers'] as const) errors.push(...validateList(pod, old, list));
  return errors;
}

function validatePodLevel(spec: PodSpec, old: PodSpec): FieldError[] {
  if (!hasAmounts(spec.resources) && !hasAmounts(old.resources)) return [];
  const errors = [
    ...validatePodLevelResources(spec, 'spec'),
    ...validateNoneRemoved(spec.resources, old.resources, 'spec.resources', 'pod-level resource'),
  ];
  if (sameJson(fixedResources(spec.resources), fixedResources(old.resources))) return errors;
  return [...errors, fieldForbidden('spec', 'only cpu and memory resources are mutable at pod-level')];
}

function validateOrder(pod: Pod, old: Pod, list: Lists): FieldError[] {
  const [now, before] = [pod.spec?.[list] ?? [], old.spec?.[list] ?? []];
  if (now.length !== before.length) {
    return [fieldForbidden(`spec.${list}`, `${list} may not be added or removed on resize`)];
  }
  return now.flatMap(({ name }, i) => {
    if (name === before[i]?.name) return [];
    return [fieldForbidden(`spec.${list}[${i}].name`, `${list} may not be renamed or reordered on resize`)];
  });
}

function validateList(pod: Pod, old: Pod, list: Lists): FieldError[] {
  return (pod.spec?.[list] ?? []).flatMap((container, i) => {
    const before = old.spec![list]![i]!;
    const field = `spec.${list}[${i}]`;
    const errors = validateNoneRemoved(container.resources, before.resources, `${field}.resources`, 'resource');
    if (!sameJson(fixedResources(container.resources), fixedResources(before.resources))) {
      errors.push(
        list === 'containers'
          ? fieldForbidden('spec', 'only cpu and memory resources are mutable')
          : fieldForbidden(field, 'only cpu and memory resources for init or sidecar containers are mutable'),
      );
    }
    const runsOnce = list === 'initContainers' && container.restartPolicy !== 'Always';
    const restarts = container.resizePolicy?.some(({ restartPolicy }) => restartPolicy === 'RestartContainer');
    if (runsOnce && restarts && !sameJson(container, before)) {
      const detail = 'non-sidecar init containers with a resize policy of RestartContainer cannot be resized';
      errors.push(fieldForbidden(field, detail));
    }
    return errors;
  });
}

function validateNoneRemoved(
  resources: ResourceRequirements | undefined,
  old: ResourceRequirements | undefined,
  field: string,
  subject: string,
): FieldError[] {
  return (['requests', 'limits'] as const)
    .filter((list) => Object.keys(old?.[list] ?? {}).some((name) => resources?.[list]?.[name] === undefined))
    .map((list) => fieldForbidden(`${field}.${list}`, `${subject} ${list} cannot be removed`));
}

/** Returns the part of the resources that a resize may not change: everything except CPU and memory. */
function fixedResources({ requests, limits, claims }: ResourceRequirements = {}): object {
  const other = (list: Readonly<Record<string, string | number>> | undefined) =>
    Object.fromEntries(Object.entries(list ?? {}).filter(([name]) => name !== 'cpu' && name !== 'memory'));
  return { requests: other(requests), limits: other(limits), claims };
}
