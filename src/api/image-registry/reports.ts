/** The path prefix of the image registry's maintenance routes, and the types of their responses. */

export const maintenancePath = '/v2/_trimast/';

/** The response of `GET check`. */
export interface RegistryReport {
  /** Nodes whose disks were not read, because they failed to respond or are not Ready. */
  readonly unreadNodes: readonly { readonly node: string; readonly reason: string }[];
  /** Images that the registry has a record of, but whose data is incomplete. */
  readonly incompleteImages: readonly ReportedImage[];
  /**
   * Images that `adopt` can restore: those that exist only on the nodes' disks, and those whose layers have lost their
   * records.
   */
  readonly adoptableImages: readonly ReportedImage[];
  readonly unrecordedLayers: readonly UnrecordedLayer[];
}

export interface ReportedImage {
  /** `NAMESPACE/NAME@DIGEST` */
  readonly image: string;
  readonly tags: readonly string[];
  readonly pushedAt: string;
  /**
   * Layers that are on none of the disks that were read or, for an incomplete image, that lack a record and cannot be
   * adopted. `nodes` lists where a layer's record expects it.
   */
  readonly missingLayers: readonly { readonly digest: string; readonly nodes: readonly string[] }[];
}

export interface UnrecordedLayer {
  readonly digest: string;
  readonly sizeBytes: number;
  readonly nodes: readonly string[];
  /** Whether a manifest in the cluster's state or on a node references the layer. */
  readonly hasImage: boolean;
}

/**
 * The result for one image or layer. `POST adopt`, `prune` and `discard` stream one result per line as the work
 * proceeds.
 */
export interface Outcome {
  /** An image or a layer. */
  readonly name: string;
  /** In a dry run, what would happen. */
  readonly result: 'adopted' | 'deleted' | 'kept' | 'failed';
  readonly detail: string;
}
