/** Pushes one image: layers first, then manifests, then the index that lists them. */
import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { maxManifestBytes } from '../../../api/image-registry/types.ts';
import { Semaphore } from '../../../lib/async/semaphore.ts';
import { CliError } from '../../cli-error.ts';
import type { Descriptor, ImageSource } from './image-source.ts';
import type { RegistryClient } from './registry-client.ts';

const blobsAtOnce = 3;
const indexType = 'application/vnd.oci.image.index.v1+json';

interface Manifest {
  readonly mediaType?: string;
  readonly manifests?: readonly Descriptor[];
  readonly config?: Descriptor;
  readonly layers?: readonly (Descriptor & { readonly urls?: readonly string[] })[];
}

export interface PushProgress {
  /** Reports that `sent` bytes of a blob have been sent. */
  onSent(blob: Descriptor, sent: number): void;
  onBlob(blob: Descriptor, wasThere: boolean): void;
}

export interface Destination {
  /** `NAMESPACE/NAME`. */
  readonly repository: string;
  readonly tag: string;
}

/**
 * Returns the digest that the tag then points to.
 * @throws CliError if, for example, the source lacks a blob or a manifest is too large
 */
export async function pushImage(
  source: ImageSource,
  target: Descriptor,
  { repository, tag }: Destination,
  client: Pick<RegistryClient, 'pushBlob' | 'putManifest'>,
  progress: PushProgress,
): Promise<string> {
  const turns = new Semaphore(blobsAtOnce);
  const pushed = new Map<string, Promise<void>>();

  const pushBlob = (blob: Descriptor): Promise<void> => {
    const known = pushed.get(blob.digest);
    if (known) return known;
    const push = turns.run(async () => {
      if (!(await source.has(blob.digest)))
        throw new CliError(
          `blob ${blob.digest} of this image is missing: some container runtimes delete layers after unpacking them. Push the image from a complete archive or from another node`,
        );
      const { digest, size } = blob;
      const read = (offset: number) => source.read(digest, offset);
      const isNew = await client.pushBlob(repository, { digest, size, read }, (sent) => progress.onSent(blob, sent));
      progress.onBlob(blob, !isNew);
    });
    pushed.set(blob.digest, push);
    return push;
  };

  /**
   * Returns the descriptor of the pushed manifest. If only one platform of an index is available, that platform's
   * manifest replaces the index. If several but not all are, a new index lists those.
   */
  const pushManifest = async (manifest: Descriptor, reference: string | undefined): Promise<Descriptor> => {
    if (manifest.size > maxManifestBytes)
      throw new CliError(`manifest ${manifest.digest} exceeds the registry's size limit for manifests`);
    const content = await buffer(source.read(manifest.digest, 0));
    const { manifests, config, layers = [], mediaType } = JSON.parse(content.toString()) as Manifest;
    const type = mediaType ?? manifest.mediaType;
    if (!manifests) {
      await Promise.all([...(config ? [config] : []), ...layers.filter(({ urls }) => !urls?.length)].map(pushBlob));
      await client.putManifest(repository, reference ?? manifest.digest, type, content);
      return manifest;
    }
    const here: Descriptor[] = [];
    for (const one of manifests) if (await source.has(one.digest)) here.push(one);
    const [first] = here;
    if (!first) throw new CliError(`the source has none of the platform images that index ${manifest.digest} lists`);
    if (here.length === 1 && manifests.length > 1) return pushManifest(first, reference);
    for (const one of here) await pushManifest(one, undefined);
    if (here.length === manifests.length) {
      await client.putManifest(repository, reference ?? manifest.digest, type, content);
      return manifest;
    }
    const own = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: indexType, manifests: here }));
    const digest = `sha256:${createHash('sha256').update(own).digest('hex')}`;
    await client.putManifest(repository, reference ?? digest, indexType, own);
    return { mediaType: indexType, digest, size: own.length };
  };

  return (await pushManifest(target, tag)).digest;
}
