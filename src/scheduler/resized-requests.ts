/** Computes the resources that a bound pod holds during an in-place resize. Pure. */
import type { Container, ContainerStatus, Pod, PodSpec } from '../api/generated/types/core-v1.ts';
import { podRequests, type Resources } from '../api/meta/pod-resources.ts';

type List = ContainerStatus['allocatedResources'];

/**
 * Returns the pod's requests with CPU and memory set to the maximum of the requested, allocated and actual amounts, so
 * that a shrinking pod's capacity is not reused before it is free. An infeasible resize is never granted, so its spec
 * does not count. Returns undefined if the result equals the spec, or if the pod cannot have been resized.
 */
export function resizedRequests({ metadata, spec, status }: Pod): Resources | undefined {
  // A resize increments the generation, so most pods return here.
  if ((metadata?.generation ?? 0) <= 1 || !spec?.nodeName || !status) return undefined;
  const statuses = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  const reported = (ofContainer: (status: ContainerStatus) => List, ofPod: List): Resources => {
    const resized = (container: Container): Container => {
      const own = statuses.find(({ name }) => name === container.name);
      const requests = own && ofContainer(own);
      return requests ? { ...container, resources: { requests } } : container;
    };
    const { containers, initContainers } = spec;
    const parts = { containers: containers.map(resized), initContainers: initContainers?.map(resized) };
    return podRequests({ ...spec, ...parts, resources: { requests: podLevel(spec, ofPod) } });
  };
  const wanted = podRequests(spec);
  const isInfeasible = status.conditions?.some(
    ({ type, reason }) => type === 'PodResizePending' && reason === 'Infeasible',
  );
  const held = new Map(isInfeasible ? [] : wanted);
  const granted = reported((one) => one.allocatedResources, status.allocatedResources);
  const actual = reported((one) => one.resources?.requests, status.resources?.requests);
  for (const [name, amount] of [...granted, ...actual]) held.set(name, Math.max(held.get(name) ?? 0, amount));
  // Only CPU and memory can be resized.
  const changed = ['cpu', 'memory'].filter((name) => (held.get(name) ?? 0) !== (wanted.get(name) ?? 0));
  if (changed.length === 0) return undefined;
  return new Map([...wanted, ...changed.map((name) => [name, held.get(name) ?? 0] as const)]);
}

/**
 * Returns the reported amounts of the resources that the spec sets at pod level. Others are ignored, because a pod's
 * status also sums its containers' resources.
 */
function podLevel({ resources }: PodSpec, reported: List): List {
  const requests = Object.entries(resources?.requests ?? {});
  return Object.fromEntries(requests.map(([name, amount]) => [name, reported?.[name] ?? amount]));
}
