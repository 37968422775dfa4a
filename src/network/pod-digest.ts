/** A checksum of a set of pods as the network stream sends them. Agent and master compare it after a resume. Pure. */
import { crc32 } from 'node:zlib';
import type { Pod } from '../api/generated/types/core-v1.ts';

const checksums = new WeakMap<Pod, number>();

/**
 * The digest ignores order. It also ignores resourceVersion, because the stream omits changes that do not affect nodes.
 */
export function podDigest(pods: Iterable<Pod>): number {
  let digest = 0;
  for (const pod of pods) {
    let checksum = checksums.get(pod);
    if (checksum === undefined) {
      const { name, namespace, uid, labels } = pod.metadata ?? {};
      checksum = crc32(JSON.stringify([name, namespace, uid, labels, pod.spec, pod.status]));
      checksums.set(pod, checksum);
    }
    digest = (digest + checksum) >>> 0;
  }
  return digest;
}
