/** Selects the revision of a built-in add-on during a trial upgrade. Pure. */
import type { Addon, BuiltInAddon } from './types.ts';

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
