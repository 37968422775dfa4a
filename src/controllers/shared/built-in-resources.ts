import type { ResourceDefinition } from '../../api/definition.ts';
import { qualifiedResource } from '../../api/status.ts';
import type { DeletableResource } from './deletable-resource.ts';

const neededVerbs = ['list', 'watch', 'delete'];

/**
 * Returns the resources that support list, watch and delete. Each appears once: in its storage version if that is
 * served, otherwise in another version.
 */
export function builtInResources(definitions: readonly ResourceDefinition[]): readonly DeletableResource[] {
  const byStorage = new Map<string, ResourceDefinition>();
  for (const definition of definitions) {
    if (!neededVerbs.every((verb) => definition.verbs.includes(verb))) continue;
    const key = qualifiedResource(definition.stored ?? definition);
    if (!definition.stored || !byStorage.has(key)) byStorage.set(key, definition);
  }
  return [...byStorage.values()];
}
