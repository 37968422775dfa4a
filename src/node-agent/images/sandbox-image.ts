/** No registry has the sandbox image, so the agent builds and imports it again when it was removed. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildPauseImage } from './build-image.ts';
import { importImage } from './import-image.ts';

/** Builds the sandbox image and imports it. @throws Error when the import fails */
export async function restoreSandboxImage(socket: string): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'trimast-pause-'));
  try {
    await importImage(socket, await buildPauseImage(directory));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
