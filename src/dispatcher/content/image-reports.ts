/**
 * Ranks the image reports of nodes. A master cannot verify a report, so those from nodes that were assigned a pod with
 * the image outrank those from other nodes. When a node is revoked, the images that only it has reported are dropped.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { isMirrorPod } from '../../api/meta/pod-references.ts';
import type { KnownImage as Report } from '../../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import type { RevocationSource } from '../../lib/cluster-protocol/revoked-identity.ts';
import { normalizeReference } from '../../lib/image-reference.ts';
import type { AssignmentSource } from '../assignment-source.ts';
import { nodeUser } from '../identity.ts';
import { parseItem } from '../items.ts';
import { ImageIndex, type KnownImage } from './image-index.ts';
import { takeImages } from './messages.ts';

type Pods = Pick<AssignmentSource, 'podsListed' | 'itemsOf' | 'pod'>;

export class ImageReports {
  readonly #pods: Pods;
  readonly #ofAssigned = new ImageIndex();
  readonly #ofOthers = new ImageIndex();
  #cutoffsMs = new Map<string, number>();

  constructor(pods: Pods, revocations?: RevocationSource) {
    this.#pods = pods;
    const follow = () => {
      const current = revocations?.current() ?? [];
      const added = current.filter(({ name, cutoffMs }) => this.#cutoffsMs.get(name) !== cutoffMs);
      this.#cutoffsMs = new Map(current.map(({ name, cutoffMs }) => [name, cutoffMs]));
      for (const index of [this.#ofAssigned, this.#ofOthers]) index.forget(added.map(({ name }) => name));
    };
    revocations?.onChange(follow);
    follow();
  }

  /**
   * Returns the report handler for one stream. It ignores reports once the node is revoked, even while the stream is
   * still open.
   */
  reporter(node: string): (reports: readonly Report[]) => Promise<void> {
    const reporter = nodeUser(node).name;
    const cutoffMs = this.#cutoffsMs.get(reporter);
    return async (reports) => {
      if (reports.length === 0 || !(await this.#pods.podsListed) || this.#cutoffsMs.get(reporter) !== cutoffMs) return;
      const assigned = new Set(this.#podsOn(node).flatMap(imagesOf));
      const take = (image: KnownImage) =>
        (assigned.has(image.name) ? this.#ofAssigned : this.#ofOthers).take(image, reporter);
      takeImages({ take }, reports);
    };
  }

  find(name: string): KnownImage | undefined {
    return this.#ofAssigned.find(name) ?? this.#ofOthers.find(name);
  }

  #podsOn(node: string): Pod[] {
    return this.#pods
      .itemsOf(node)
      .map(parseItem)
      .flatMap(({ resource, namespace, name }) => (resource === 'pods' && this.#pods.pod(namespace, name)) || []);
  }
}

/** Returns the images that the pod uses. Returns none for a mirror pod, because the node creates those itself. */
function imagesOf({ metadata, spec }: Pod): string[] {
  if (!spec || isMirrorPod({ metadata })) return [];
  const { containers, initContainers = [], ephemeralContainers = [], volumes = [] } = spec;
  return [
    ...[...containers, ...initContainers, ...ephemeralContainers].map(({ image }) => image),
    ...volumes.map(({ image }) => image?.reference),
  ].flatMap((image) => (image ? [normalizeReference(image)] : []));
}
