/**
 * Kubernetes' "AlwaysPullImages": sets the pull policy Always, so that a pod needs the registry's permission for an
 * image even if its node has already cached the image. Images under `builtInPrefix` are exempt.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { forbidden } from '../errors.ts';
import { isAbout, objectOf } from './scope.ts';
import type { AdmissionPlugin, AdmissionRequest } from './types.ts';

/** The prefix of images that every node builds locally. No registry serves them. */
const builtInPrefix = 'trimast.local/';

interface Container {
  readonly name: string;
  readonly image?: string | undefined;
  imagePullPolicy?: string | undefined;
}

interface ImageSource {
  readonly reference?: string | undefined;
  pullPolicy?: string | undefined;
}

export const alwaysPullImages: AdmissionPlugin = {
  name: 'AlwaysPullImages',
  treatsAlike: () => true,
  handles: (scope) =>
    isAbout(scope, resources.pods) &&
    (scope.subresource === undefined ? scope.operation === 'CREATE' : scope.subresource === 'ephemeralcontainers'),
  mutate(request) {
    for (const container of newContainers(request)) container.imagePullPolicy = 'Always';
    for (const source of newImageVolumes(request)) source.pullPolicy = 'Always';
  },
  // Checks again, because a webhook may have changed the pod after the mutation.
  validate(request) {
    const image =
      newContainers(request).find(({ imagePullPolicy }) => imagePullPolicy !== 'Always')?.image ??
      newImageVolumes(request).find(({ pullPolicy }) => pullPolicy !== 'Always')?.reference;
    if (image !== undefined)
      throw forbidden(request.definition, request.name, `the pull policy for image "${image}" must be Always`);
  },
};

/**
 * An update can change a container's image but not its pull policy, so an image that is new to the pod is rejected
 * unless the policy is Always or the image is built in.
 */
export const alwaysPullChangedImages: AdmissionPlugin = {
  name: 'AlwaysPullImages',
  handles: (scope) => isAbout(scope, resources.pods) && scope.subresource === undefined && scope.operation === 'UPDATE',
  validate(request) {
    const known = new Set(containersOf(request.oldObject as Pod).map(({ image }) => image));
    const lax = containersOf(objectOf<Pod>(request)).find(
      ({ image, imagePullPolicy }) => imagePullPolicy !== 'Always' && isPulled(image) && !known.has(image),
    );
    if (!lax) return;
    const why = `image "${lax.image}" needs the pull policy Always, but container "${lax.name}" has a different policy, which an update cannot change; recreate the pod`;
    throw forbidden(request.definition, request.name, why);
  },
};

function containersOf(pod: Pod | undefined): Container[] {
  const { initContainers = [], containers = [], ephemeralContainers = [] } = pod?.spec ?? {};
  return [...initContainers, ...containers, ...ephemeralContainers];
}

function newContainers(request: AdmissionRequest): Container[] {
  const known = new Set(containersOf(request.oldObject as Pod | undefined).map(({ name }) => name));
  return containersOf(objectOf<Pod>(request)).filter(({ name, image }) => isPulled(image) && !known.has(name));
}

function newImageVolumes(request: AdmissionRequest): ImageSource[] {
  const volumes = request.oldObject ? [] : (objectOf<Pod>(request).spec?.volumes ?? []);
  return volumes.flatMap(({ image }) => (image && isPulled(image.reference) ? [image] : []));
}

function isPulled(image: string | undefined): boolean {
  return image !== undefined && !image.startsWith(builtInPrefix);
}
