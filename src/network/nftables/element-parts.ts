/**
 * A persistent map of set elements by owner. Owners are hashed into groups. An update copies only the groups that it
 * touches, and a diff skips identical groups by reference. The cost of a change therefore barely grows with the number
 * of owners.
 */
export type ElementPart = ReadonlyMap<string, string>;
export type ElementParts = ReadonlyMap<number, ReadonlyMap<string, ElementPart>>;

/** About the square root of the largest expected number of owners. */
const groups = 128;

export const noParts: ElementParts = new Map();

/** Returns `parts` with the changes applied by owner. An undefined or empty part removes the owner. */
export function withParts(parts: ElementParts, changes: ReadonlyMap<string, ElementPart | undefined>): ElementParts {
  const copies = new Map<number, Map<string, ElementPart>>();
  for (const [owner, part] of changes) {
    const group = groupOf(owner);
    const now = copies.get(group) ?? parts.get(group);
    if (part?.size ? now?.get(owner) === part : !now?.has(owner)) continue;
    const copy = copies.get(group) ?? new Map(now);
    copies.set(group, copy);
    if (part?.size) copy.set(owner, part);
    else copy.delete(owner);
  }
  return copies.size === 0 ? parts : new Map([...parts, ...copies]);
}

function groupOf(owner: string): number {
  let hash = 0;
  for (let i = 0; i < owner.length; i++) hash = (Math.imul(hash, 31) + owner.charCodeAt(i)) | 0;
  return (hash >>> 0) % groups;
}
