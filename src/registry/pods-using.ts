/** Pure functions that determine which pods use an image of the registry. */
import type { Pod } from '../api/generated/types/core-v1.ts';
import { normalizeReference } from '../lib/image-reference.ts';
import { type Digest, isDigest } from './digest.ts';
import { fullName, type Repository } from './repository.ts';

const publicRegistries = new Set([
  'docker.io',
  'gcr.io',
  'ghcr.io',
  'public.ecr.aws',
  'quay.io',
  'registry.gitlab.com',
  'registry.k8s.io',
]);

/** Returns the pods that may use images. Terminated pods may be included; they are ignored. */
export type UsingPods = () => readonly Pod[] | Promise<readonly Pod[]>;

/** Returns the full names of all images that non-terminated pods specify or run, and the digests in those names. */
export function imagesInUse(pods: readonly Pod[]): Set<string> {
  const found = new Set<string>();
  for (const pod of pods)
    for (const image of imagesOf(pod)) {
      const name = normalizeReference(image.replace(/^[a-z-]+:\/\//, ''));
      found.add(name);
      const at = name.indexOf('@');
      if (at >= 0) found.add(name.slice(at + 1));
    }
  return found;
}

/** A pod that specifies or runs an image of a repository. */
export interface Use {
  readonly pod: Pod;
  /** A tag or a digest. */
  readonly reference: string;
}

/**
 * Returns the pods' uses of the repository. Any host that is not in `publicRegistries` counts as this registry, because
 * it has many host names and some are known only to a proxy.
 */
export function usesOf(pods: readonly Pod[], repository: Repository): Use[] {
  const paths = [fullName(repository), ...(repository.namespace === 'default' ? [repository.name] : [])];
  return pods.flatMap((pod) =>
    imagesOf(pod).flatMap((image) => {
      if (!image.includes(repository.name)) return [];
      const name = normalizeReference(image.replace(/^[a-z-]+:\/\//, ''));
      const [, host = '', path = '', reference = ''] = /^([^/]+)\/([^:@]+)[:@](.+)$/.exec(name) ?? [];
      return paths.includes(path) && !publicRegistries.has(host) ? [{ pod, reference }] : [];
    }),
  );
}

/** Returns `NAMESPACE/NAME` of a pod that specifies or runs one of these tags or digests. */
export function findUser(
  pods: readonly Pod[],
  repository: Repository,
  digests: readonly Digest[],
  tags: readonly string[],
): string | undefined {
  const use = usesOf(pods, repository).find(({ reference }) => digests.includes(reference) || tags.includes(reference));
  return use && `${use.pod.metadata?.namespace}/${use.pod.metadata?.name}`;
}

/** Returns the digests of this repository that the pod's node reports to have pulled for the pod. */
export function pulledDigests({ status }: Pod, repository: Repository): Digest[] {
  return usesOf([{ status } as Pod], repository)
    .map(({ reference }) => reference)
    .filter(isDigest);
}

/** Returns the images in the pod's spec and the image IDs in its status. A terminated pod has none. */
function imagesOf({ spec, status }: Pod): string[] {
  if (status?.phase === 'Succeeded' || status?.phase === 'Failed') return [];
  const containers = [
    ...(spec?.containers ?? []),
    ...(spec?.initContainers ?? []),
    ...(spec?.ephemeralContainers ?? []),
  ];
  const statuses = [
    ...(status?.containerStatuses ?? []),
    ...(status?.initContainerStatuses ?? []),
    ...(status?.ephemeralContainerStatuses ?? []),
  ];
  const volumes = (spec?.volumes ?? []).map(({ image }) => image?.reference);
  const images = [...containers.map(({ image }) => image), ...statuses.map(({ imageID }) => imageID), ...volumes];
  return images.filter((image) => image !== undefined && image !== '') as string[];
}
