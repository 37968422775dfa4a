/** Writes image archives in the format of `docker save`, without an image tool. */
import { createHash } from 'node:crypto';
import { chmodSync, copyFileSync, createReadStream, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { must } from './machines/run.ts';

/** One layer, shared by all images of the archive. */
export interface Layer {
  /** Maps paths in the image to executables on this host. */
  readonly programs: Readonly<Record<string, string>>;
  /** Maps symlink paths in the image to their targets. */
  readonly links?: Readonly<Record<string, string>>;
}

export interface Image {
  readonly reference: string;
  readonly entrypoint: string;
  readonly user?: string;
}

/**
 * Writes an archive of `images`, which all consist of `layer`. Uses the empty directory `scratch` for intermediate
 * files.
 */
export async function writeImageArchive(
  archive: string,
  scratch: string,
  layer: Layer,
  images: readonly Image[],
): Promise<void> {
  const digest = await writeLayer(scratch, layer);
  const manifest = images.map(({ reference, entrypoint, user = '' }, index) => {
    const config = {
      architecture: process.arch === 'x64' ? 'amd64' : process.arch,
      os: 'linux',
      config: { Entrypoint: [entrypoint], User: user, Env: ['PATH=/usr/local/bin:/usr/bin:/bin'] },
      rootfs: { type: 'layers', diff_ids: [`sha256:${digest}`] },
    };
    writeFileSync(join(scratch, `${index}.json`), JSON.stringify(config));
    return { Config: `${index}.json`, RepoTags: [reference], Layers: ['layer.tar'] };
  });
  writeFileSync(join(scratch, 'manifest.json'), JSON.stringify(manifest));
  await must('tar', ['-cf', archive, '-C', scratch, 'manifest.json', ...manifest.map((it) => it.Config), 'layer.tar']);
}

/** Writes `layer.tar` into the empty directory `scratch`, and returns its SHA-256 digest. */
export async function writeLayer(scratch: string, { programs, links = {} }: Layer): Promise<string> {
  const root = join(scratch, 'root');
  const place = (path: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    return join(root, path);
  };
  for (const [path, source] of Object.entries(programs)) copyFileSync(source, place(path));
  for (const [path, target] of Object.entries(links)) symlinkSync(target, place(path));
  mkdirSync(place('/tmp'));
  chmodSync(place('/tmp'), 0o1777);
  const file = join(scratch, 'layer.tar');
  await must('tar', ['-cf', file, '--owner=0', '--group=0', '--mode=a+rx', '-C', root, '.']);
  const hash = createHash('sha256');
  await pipeline(createReadStream(file), hash);
  return hash.digest('hex');
}
