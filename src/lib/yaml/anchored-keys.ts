import { isMap, isNode, isScalar, visit } from 'yaml';
import type { YamlDocument } from './read.ts';

/** Returns the top-level keys of a document whose values define an anchor, at any depth. */
export function anchoredKeys({ contents }: YamlDocument): string[] {
  if (!isMap(contents)) return [];
  return contents.items.flatMap(({ key, value }) => (isScalar(key) && definesAnchor(value) ? [String(key.value)] : []));
}

function definesAnchor(tree: unknown): boolean {
  let isFound = false;
  if (isNode(tree)) {
    visit(tree, {
      Value(_, node) {
        isFound ||= node.anchor !== undefined;
      },
    });
  }
  return isFound;
}
