import { maxManifestBytes } from '../../api/image-registry/types.ts';
import { RegistryError } from '../registry-error.ts';

/**
 * Reads a manifest from a stream.
 *
 * @throws RegistryError as soon as it exceeds the size limit
 */
export async function readManifestContent(source: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of source) {
    bytes += chunk.length;
    if (bytes > maxManifestBytes)
      throw new RegistryError(
        'MANIFEST_INVALID',
        `the manifest is larger than the limit of ${maxManifestBytes} bytes`,
        {
          status: 413,
        },
      );
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
