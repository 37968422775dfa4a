/** Merges the edits that devices make to a container. Pure. */
import type { ContainerContext } from '../pod/container-spec.ts';
import type { ContainerEdits } from './types.ts';

export const NO_EDITS: ContainerEdits = { env: {}, mounts: [], devices: [], annotations: {}, cdiDevices: [] };

/** If two edits set the same variable, annotation or path, the first wins. */
export function mergeEdits(all: readonly ContainerEdits[]): ContainerEdits {
  const reversed = all.toReversed();
  return {
    env: Object.assign({}, ...reversed.map(({ env }) => env)),
    annotations: Object.assign({}, ...reversed.map(({ annotations }) => annotations)),
    mounts: firstPerPath(all.flatMap(({ mounts }) => mounts)),
    devices: firstPerPath(all.flatMap(({ devices }) => devices)),
    cdiDevices: [...new Set(all.flatMap(({ cdiDevices }) => cdiDevices))],
  };
}

/** Whether the edits use CDI devices, either directly or through `cdi.k8s.io/` annotations from a device plugin. */
export function needsCdi({ cdiDevices, annotations }: ContainerEdits): boolean {
  return cdiDevices.length > 0 || Object.keys(annotations).some((key) => key.startsWith('cdi.k8s.io/'));
}

/** Applies the edits. The pod's own variables, mounts and devices take precedence. */
export function withEdits(context: ContainerContext, edits: ContainerEdits | undefined): ContainerContext {
  if (!edits) return context;
  const own = new Set(context.env.map(({ name }) => name));
  const env = Object.entries(edits.env).flatMap(([name, value]) => (own.has(name) ? [] : { name, value }));
  return {
    ...context,
    env: [...env, ...context.env],
    mounts: [...context.mounts, ...edits.mounts.filter((mount) => !hasPath(context.mounts, mount))],
    devices: firstPerPath([...(context.devices ?? []), ...edits.devices]),
    annotations: edits.annotations,
    cdiDevices: edits.cdiDevices,
  };
}

interface AtPath {
  readonly containerPath: string;
}

function hasPath(items: readonly AtPath[], { containerPath }: AtPath): boolean {
  return items.some((item) => item.containerPath === containerPath);
}

function firstPerPath<T extends AtPath>(items: readonly T[]): T[] {
  const byPath = new Map<string, T>();
  for (const item of items) if (!byPath.has(item.containerPath)) byPath.set(item.containerPath, item);
  return [...byPath.values()];
}
