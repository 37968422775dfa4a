/**
 * Decides which pods protect an image from deletion. Naming the image is not enough, because a pod in any namespace can
 * name another namespace's image.
 */
import type { RegistryActor } from './access.ts';
import type { Catalog } from './catalog/catalog.ts';
import { pulledDigests, type Use } from './pods-using.ts';
import type { Repository } from './repository.ts';

/**
 * Describes the first pod or workload that is in the image's namespace, has pulled the image, or may pull it. One in
 * another namespace is named only if the actor may see it. Without an actor, any use counts and is named.
 */
export async function firstHolder(
  uses: readonly Use[],
  repository: Repository,
  { actor, catalog }: { readonly actor?: RegistryActor | undefined; readonly catalog: Catalog },
): Promise<string | undefined> {
  for (const pod of new Set(uses.map((use) => use.pod))) {
    const { kind = 'Pod', metadata } = pod;
    const isOwn = metadata?.namespace === repository.namespace;
    const name = `${kind === 'Pod' ? 'pod' : kind} ${metadata?.namespace}/${metadata?.name}`;
    if (isOwn || !actor) return name;
    // Another registry may have an image of the same name, so the pulled digest must exist in this one.
    const pulled = await Promise.all(pulledDigests(pod, repository).map((digest) => catalog.image(repository, digest)));
    if (pulled.some(Boolean) || (await actor.podMayPull(pod, repository)))
      return (await actor.maySee(pod)) ? name : 'a pod of another namespace';
  }
  return undefined;
}
