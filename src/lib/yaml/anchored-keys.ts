import { isAlias, isMap, isNode, isScalar, visit } from 'yaml';
import type { YamlDocument } from './read.ts';

/** Returns the top-level keys of a document whose values define, at any depth, an anchor that another key uses. */
export function anchoredKeys({ contents }: YamlDocument): string[] {
  if (!isMap(contents)) return [];
  /** The key of each anchor's latest definition, which is the one that an alias refers to. */
  const owners = new Map<string, string>();
  const used = new Set<string>();
  for (const { key, value } of contents.items) {
    if (!isScalar(key) || !isNode(value)) continue;
    const name = String(key.value);
    visit(value, {
      Node(_, node) {
        const owner = isAlias(node) ? owners.get(node.source) : undefined;
        if (owner !== undefined && owner !== name) used.add(owner);
        if (node.anchor !== undefined) owners.set(node.anchor, name);
      },
    });
  }
  return [...used];
}
