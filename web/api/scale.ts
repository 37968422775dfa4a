/** Sets the replica count only if it is still the count that the user saw, like `kubectl scale --current-replicas`. */
import { Failure, getJson } from './call.ts';
import { type Answer, type ChangeOptions, make } from './change.ts';
import type { KubernetesObject } from './object.ts';
import { reach } from './persist.ts';

const conflict = 409;
const maxTries = 10;

/** Undefined if the object has no `spec.replicas`. */
export const replicasOf = ({ spec }: KubernetesObject): number | undefined => Object(spec).replicas;

/**
 * Scales the object at `path` to `replicas`. After a conflict, nothing is written if it already has that count.
 *
 * @throws Error if it otherwise has another replica count or UID than `seen`, or Failure if the server rejects the
 * request
 */
export async function scaleFrom(
  path: string,
  seen: KubernetesObject,
  replicas: number,
  options: ChangeOptions,
): Promise<Answer[]> {
  let { resourceVersion } = seen.metadata;
  for (let tries = 1; ; tries++) {
    try {
      const body = { metadata: { resourceVersion }, spec: { replicas } };
      return [await make({ method: 'PATCH', path: `${path}/scale`, type: 'merge', body }, options)];
    } catch (error) {
      if (!(error instanceof Failure) || error.status !== conflict || tries === maxTries) throw error;
    }
    // Read the object again, because a status update alone also changes the resource version and causes a conflict.
    const latest = await reach(() => getJson<KubernetesObject>(path), options.signal);
    if (replicasOf(latest) === replicas) return [];
    if (replicasOf(latest) !== replicasOf(seen) || latest.metadata.uid !== seen.metadata.uid)
      throw new Error(
        `Not scaled: someone else just changed the workload, and its replica count is now ${replicasOf(latest)}.`,
      );
    resourceVersion = latest.metadata.resourceVersion;
  }
}
