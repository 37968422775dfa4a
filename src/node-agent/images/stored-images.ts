/** Reads which blobs and images containerd has on record, and which of their files a power cut has lost. */
import * as grpc from '@grpc/grpc-js';
import { Content, type Info } from '../../gen/containerd/services/content/v1/content_pb.ts';
import { Images } from '../../gen/containerd/services/images/v1/images_pb.ts';
import type { GrpcClient } from '../../lib/grpc/service.ts';
import type { Logger } from '../../lib/logger.ts';
import { grpcCode } from '../runtime/containerd-client.ts';
import type { Descriptor } from './image-archive.ts';
import { isFileLost } from './lost-blobs.ts';
import { chainIds } from './unpack-image.ts';

const callTimeoutMs = 120_000;
/** containerd labels each manifest and index with the digests of its children. */
const childLabel = 'containerd.io/gc.ref.content.';

const limit = () => ({ deadline: Date.now() + callTimeoutMs });

/** A blob from which a layer can be unpacked. */
export interface Source {
  readonly chainId: string;
  readonly diffId: string;
  readonly blob: Descriptor;
}

export interface StoredImage {
  readonly name: string;
  readonly hasLostBlob: boolean;
  /** The layers of each platform whose manifest and config can be read, lowest first. */
  readonly chains: readonly (readonly string[])[];
}

export interface StoredImages {
  /** The blobs that have a record but no file. */
  readonly lost: ReadonlySet<string>;
  /** The chain IDs of the layers that were unpacked from a lost blob, or could have been. */
  readonly lostLayers: ReadonlySet<string>;
  /** By chain ID. Only layers whose blob is stored have a source. */
  readonly sources: ReadonlyMap<string, Source>;
  readonly images: readonly StoredImage[];
}

export async function readStoredImages(
  content: GrpcClient<typeof Content>,
  images: GrpcClient<typeof Images>,
  logger: Logger,
): Promise<StoredImages> {
  const logFailure = (digest: string) => (err: unknown) => {
    if (grpcCode(err) === grpc.status.UNAVAILABLE) throw err;
    logger.warn({ err, digest }, 'cannot read an image blob');
    return undefined;
  };
  const blobs = await listed<Info>(content.serverStream(Content.method.list, {}, limit()));
  const labelsOf = new Map(blobs.map(({ digest, labels }) => [digest, labels]));
  const lost = new Set<string>();
  for (const { digest } of blobs) if (await isFileLost(content, digest).catch(logFailure(digest))) lost.add(digest);
  const isStored = (digest: string) => labelsOf.has(digest) && !lost.has(digest);

  const manifests = new Map<string, Source[]>();
  for (const { digest, labels } of blobs)
    if (isStored(digest) && isStored(labels[`${childLabel}config`] ?? ''))
      manifests.set(digest, (await sourcesOf(content, digest).catch(logFailure(digest))) ?? []);
  const unreadable = blobs.filter(({ digest }) => !manifests.has(digest));
  const labelled = unreadable.map(({ labels }) => sourcesByLabels(labels, blobs));
  const layers = [...labelled, ...manifests.values()].flat();
  const sources = layers.filter(({ blob }) => isStored(blob.digest));

  const records = await images.unary(Images.method.list, {}, limit());
  return {
    lost,
    lostLayers: new Set(layers.filter(({ blob }) => lost.has(blob.digest)).map(({ chainId }) => chainId)),
    sources: new Map(sources.map((source) => [source.chainId, source])),
    images: records.images.map(({ name, target }) => {
      const digests = new Set([target!.digest]);
      for (const digest of digests)
        for (const [label, child] of Object.entries(labelsOf.get(digest) ?? {}))
          if (label.startsWith(childLabel)) digests.add(child);
      const chains = [...digests].map((digest) => manifests.get(digest)?.map(({ chainId }) => chainId) ?? []);
      return { name, hasLostBlob: !digests.isDisjointFrom(lost), chains: chains.filter(({ length }) => length > 0) };
    }),
  };
}

export async function listed<Item>(pages: AsyncIterable<{ info: Item[] }>): Promise<Item[]> {
  return (await Array.fromAsync(pages)).flatMap(({ info }) => info);
}

async function sourcesOf(content: GrpcClient<typeof Content>, manifestDigest: string): Promise<Source[]> {
  const readJson = async (digest: string) => {
    const parts = await Array.fromAsync(content.serverStream(Content.method.read, { digest }, limit()));
    return JSON.parse(Buffer.concat(parts.map(({ data }) => data)).toString());
  };
  const { config, layers = [] }: { config: Descriptor; layers?: Descriptor[] } = await readJson(manifestDigest);
  const diffIds: string[] = (await readJson(config.digest)).rootfs?.diff_ids ?? [];
  if (diffIds.length !== layers.length) return [];
  return chainIds(diffIds).map((chainId, at) => ({ chainId, diffId: diffIds[at]!, blob: layers[at]! }));
}

/** Without a manifest's file or its config, the labels still name its layers' blobs and their uncompressed digests. */
function sourcesByLabels(manifestLabels: Info['labels'], blobs: readonly Info[]): Source[] {
  const layers: Omit<Source, 'chainId'>[] = [];
  for (;;) {
    const digest = manifestLabels[`${childLabel}l.${layers.length}`];
    const blob = digest === undefined ? undefined : blobs.find((one) => one.digest === digest);
    const diffId = blob?.labels['containerd.io/uncompressed'];
    if (!blob || !diffId) break;
    // For this type, containerd detects the compression from the content.
    const mediaType = 'application/vnd.oci.image.layer.v1.tar+gzip';
    layers.push({ diffId, blob: { mediaType, digest: blob.digest, size: Number(blob.size) } });
  }
  return chainIds(layers.map(({ diffId }) => diffId)).map((chainId, at) => ({ chainId, ...layers[at]! }));
}
