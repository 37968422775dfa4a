/** Selects the revision of a built-in add-on during a trial upgrade, and until the operator updates it. Pure. */
import { type Addon, type BuiltInAddon, updateAnnotation } from './types.ts';

/**
 * Returns the previous release's revision with its image, because that release refuses to manage an Addon with a higher
 * revision. An Addon that already has a higher revision keeps it.
 */
export function heldRevision(builtIn: BuiltInAddon, { status }: Addon): BuiltInAddon {
  const { previous, options, earlierImages } = builtIn;
  if (!previous || (status?.revision ?? 0) > previous.revision) return builtIn;
  const earlier = earlierImages?.[previous.revision];
  const image = options.image && earlier ? { image: { ...options.image, default: earlier } } : {};
  return { ...builtIn, ...previous, options: { ...options, ...image } };
}

/** Whether the Addon runs an earlier revision, and the current one would replace its pods. */
export function hasPendingUpdate({ manualUpdate, previous }: BuiltInAddon, { spec, status }: Addon): boolean {
  if (!manualUpdate || !previous || status?.revision === undefined) return false;
  return status.revision <= previous.revision && !spec.manifests;
}

/** Whether the Addon's option `image` names the image that the update replaces, as it does after a fallback. */
export function keepsEarlierImage({ manualUpdate, previous, earlierImages }: BuiltInAddon, { spec }: Addon): boolean {
  const earlier = manualUpdate && previous && earlierImages?.[previous.revision];
  return earlier !== undefined && spec?.options?.image === earlier && !spec.manifests;
}

/** Whether the Addon still carries a request for a revision that it has reached. */
export function isUpdateApplied({ metadata, status }: Addon): boolean {
  return Number(metadata?.annotations?.[updateAnnotation]) <= (status?.revision ?? 0);
}

/** Returns the revision to apply. */
export function selectRevision(builtIn: BuiltInAddon, addon: Addon, isOnTrial: boolean): BuiltInAddon {
  if (isOnTrial) return heldRevision(builtIn, addon);
  const isRequested = Number(addon.metadata?.annotations?.[updateAnnotation]) >= builtIn.revision;
  if (isRequested || !hasPendingUpdate(builtIn, addon)) return builtIn;
  return { ...heldRevision(builtIn, addon), render: builtIn.manualUpdate!.render };
}
