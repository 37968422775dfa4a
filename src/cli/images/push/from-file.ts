/** Reads images from a `docker save` or `skopeo` archive, gzipped or not, or from a directory in the OCI layout. */
import { createReadStream, existsSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CliError } from '../../cli-error.ts';
import type { Descriptor, ImageSource } from './image-source.ts';

/** @throws Error if the file is not a valid image archive or layout */
export async function openFile(path: string): Promise<ImageSource> {
  return statSync(path).isDirectory() ? openLayout(path) : openArchive(path);
}

async function openArchive(path: string): Promise<ImageSource> {
  const { openImageArchive } = await import('../../../node-agent/images/index.ts');
  const archive = await openImageArchive(path);
  const blobs = new Map(archive.blobs.map((blob) => [blob.descriptor.digest, blob]));
  return {
    images: archive.images,
    has: async (digest) => blobs.has(digest),
    read: (digest, offset) => archive.read(blobs.get(digest)!, offset),
    close: () => archive.close(),
  };
}

async function openLayout(path: string): Promise<ImageSource> {
  const text = await readFile(join(path, 'index.json'), 'utf8').catch((cause: unknown) => {
    throw new CliError(`cannot read index.json in "${path}"; an image directory must be in the OCI layout`, { cause });
  });
  const { manifests = [] } = JSON.parse(text) as { manifests?: Descriptor[] };
  const fileOf = (digest: string) => join(path, 'blobs', ...digest.split(':'));
  return {
    images: manifests.map((target) => ({ names: nameOf(target), target })),
    has: async (digest) => existsSync(fileOf(digest)),
    read: (digest, start) => createReadStream(fileOf(digest), { start }),
    close: async () => undefined,
  };
}

/**
 * Returns the image's name from its annotations, or no name if they hold only a tag, as the standard annotation often
 * does.
 */
function nameOf({ annotations = {} }: Descriptor): string[] {
  const name = annotations['io.containerd.image.name'] ?? annotations['org.opencontainers.image.ref.name'] ?? '';
  return /[/:]/.test(name) ? [name] : [];
}
