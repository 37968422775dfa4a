/** Who holds an image against deletion. Naming an image is not enough: any team can name another team's. */
import type { RegistryActor } from './access.ts';
import type { Catalog } from './catalog/catalog.ts';
import { pulledDigests, type Use } from './pods-using.ts';
import type { Repository } from './repository.ts';

/** Describes the first user that has pulled the image or may pull it, as far as the actor may know of that user. */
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
    // The same name may be that of another registry's image, so the digest has to be one of ours.
    const pulled = await Promise.all(pulledDigests(pod, repository).map((digest) => catalog.image(repository, digest)));
    if (pulled.some(Boolean) || (await actor.podMayPull(pod, repository)))
      return (await actor.maySee(pod)) ? name : 'a pod of another namespace';
  }
  return undefined;
}
