/** A source of images to push, whose blobs are read by digest. */

export interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
  readonly annotations?: Readonly<Record<string, string>> | undefined;
}

export interface SourceImage {
  /** The image's names in the source. If empty, the user must give a name. */
  readonly names: readonly string[];
  readonly target: Descriptor;
}

export interface ImageSource {
  readonly images: readonly SourceImage[];
  /** Whether the source has the blob. An index often lists platforms whose images are absent. */
  has(digest: string): Promise<boolean>;
  /** Reads a blob, starting at byte `offset`. */
  read(digest: string, offset: number): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}
