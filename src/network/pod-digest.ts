/** A checksum of a set of pods as the network stream sends them. Agent and master compare it after a resume. Pure. */
import { crc32 } from 'node:zlib';
import type { Pod } from '../api/generated/types/core-v1.ts';

const checksums = new WeakMap<Pod, number>();

/** Independent of order, and of resourceVersion: changes that no node can notice are not sent. */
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
