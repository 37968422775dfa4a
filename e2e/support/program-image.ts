/** Builds images that contain only one static program, without an image tool. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Cluster } from './cluster.ts';

/** Loads the program as the image `reference` on every worker. */
export async function loadProgram(cluster: Cluster, program: string, reference: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-image-'));
  try {
    await cluster.must('image', 'load', makeArchive(folder, program, reference));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Creates an archive in the format of `docker save`. */
export function makeArchive(folder: string, program: string, reference: string): string {
  const tar = (archive: string, from: string, ...names: string[]) =>
    execFileSync('tar', ['--create', '--file', join(folder, archive), '--directory', from, ...names]);
  const files = join(folder, 'files');
  mkdirSync(files);
  copyFileSync(program, join(files, basename(program)));
  tar('layer.tar', files, '--owner=0', '--group=0', '--mode=0755', basename(program));
  const layer = createHash('sha256')
    .update(readFileSync(join(folder, 'layer.tar')))
    .digest('hex');
  const config = {
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    config: { Entrypoint: [`/${basename(program)}`] },
    rootfs: { type: 'layers', diff_ids: [`sha256:${layer}`] },
  };
  writeFileSync(join(folder, 'config.json'), JSON.stringify(config));
  const manifest = [{ Config: 'config.json', RepoTags: [reference], Layers: ['layer.tar'] }];
  writeFileSync(join(folder, 'manifest.json'), JSON.stringify(manifest));
  tar('image.tar', folder, 'manifest.json', 'config.json', 'layer.tar');
  return join(folder, 'image.tar');
}
