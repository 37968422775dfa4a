/**
 * An upgrade of Trimast can pin an image that an offline cluster does not have. An Addon therefore records its previous
 * image until a pod has run the new one. If the new image cannot be pulled, the option `image` is set to the previous
 * image. Pure.
 */
import type { ContainerStatus, Pod } from '../api/generated/types/core-v1.ts';
import { pullReasons } from './health.ts';
import { type Addon, addonGroup, type BuiltInAddon } from './types.ts';

const previousImageAnnotation = `${addonGroup}/previous-image`;
/**
 * How long after its start a pod may still fail to pull the new image before the add-on falls back. The wait keeps a
 * brief registry outage from holding back security fixes.
 */
const pullPatienceMs = 90_000;

export interface ImageStep {
  /** A merge patch for the Addon. */
  readonly patch?: { readonly metadata?: object; readonly spec?: object };
  /** The delay until the next check. */
  readonly afterMs?: number;
}

export const previousImageOf = ({ metadata }: Addon): string | undefined =>
  metadata?.annotations?.[previousImageAnnotation];

/**
 * Decides whether to record the previous image, clear that record, fall back to the previous image, or check again
 * later.
 *
 * @param podsIn is called only while the add-on has a previous image
 */
export function planImage(
  addon: Addon,
  { options, earlierImages }: BuiltInAddon,
  podsIn: (namespace: string) => readonly Pod[],
  nowMs: number,
): ImageStep {
  const pinned = options.image?.default;
  if (!pinned || addon.spec.options?.image) return {};
  const remember = (image: string | null) => ({
    patch: { metadata: { annotations: { [previousImageAnnotation]: image } } },
  });
  const previous = previousImageOf(addon);
  if (!previous) {
    const earlier = earlierImages?.[addon.status?.revision ?? 0];
    return earlier && earlier !== pinned ? remember(earlier) : {};
  }
  const namespaces = new Set(addon.status?.inventory?.flatMap(({ namespace }) => namespace ?? []));
  const pods = [...namespaces].flatMap(podsIn);
  const some = (pod: Pod, matches: (status: ContainerStatus) => unknown) =>
    pod.spec?.containers.some(
      ({ name, image }) =>
        image === pinned && pod.status?.containerStatuses?.some((status) => status.name === name && matches(status)),
    );
  if (pods.some((pod) => some(pod, ({ state }) => state?.running || state?.terminated?.exitCode === 0)))
    return remember(null);
  const waitsMs = pods
    .filter((pod) => !pod.metadata?.deletionTimestamp)
    .filter((pod) => some(pod, ({ state }) => pullReasons.has(state?.waiting?.reason ?? '')))
    .map(
      ({ metadata, status }) => Date.parse(status?.startTime ?? metadata!.creationTimestamp!) + pullPatienceMs - nowMs,
    );
  if (waitsMs.length === 0) return {};
  const afterMs = Math.min(...waitsMs);
  return afterMs > 0 ? { afterMs } : { patch: { spec: { options: { image: previous } } } };
}

/** Returns the status message for an add-on that has fallen back to its previous image. */
export function fallbackMessage(addon: Addon, { name, options }: BuiltInAddon): string | undefined {
  const previous = previousImageOf(addon);
  if (!previous || previous !== addon.spec.options?.image) return undefined;
  return `the add-on still runs ${previous}, because the new image could not be pulled. Load ${options.image?.default} onto the nodes, then run "trimast addon enable ${name} --set image="`;
}
