/** Builds a minimal image from the PostgreSQL server installed on this machine (Debian package postgresql). */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export const postgresImage = 'example.test/postgres:latest';
export const postgresUser = 70;

const root = '/usr/lib/postgresql';

/** Returns the installation directory of the PostgreSQL server, or undefined if none is installed. */
export function postgresFolder(): string | undefined {
  const [version] = existsSync(root) ? readdirSync(root).sort().reverse() : [];
  const folder = join(root, version ?? '');
  return existsSync(join(folder, 'bin/initdb')) ? folder : undefined;
}

/**
 * Creates the Docker archive `postgres.tar` in the directory and returns its path. `more` lists further programs to
 * include.
 */
export function makePostgresImage(postgres: string, folder: string, more: readonly string[] = []): string {
  const files = join(folder, 'postgres-root');
  const take = (path: string) => cpSync(path, join(files, path), { recursive: true, dereference: true });
  const programs = ['/bin/sh', ...['postgres', 'initdb'].map((name) => join(postgres, 'bin', name)), ...more];
  const modules = ['dict_snowball.so', 'plpgsql.so'].map((name) => join(postgres, 'lib', name));
  for (const path of [...programs, ...modules, postgres.replace('/lib/', '/share/')]) take(path);
  for (const zone of ['UTC', 'GMT']) take(join('/usr/share/zoneinfo', zone));
  const libraries = [...programs, ...modules].flatMap((path) =>
    [...execFileSync('ldd', [path], { encoding: 'utf8' }).matchAll(/(\/\S+) \(0x/g)].map(([, library]) => library!),
  );
  for (const library of new Set(libraries)) take(library);
  mkdirSync(join(files, 'etc'));
  writeFileSync(join(files, 'etc/passwd'), `postgres:x:${postgresUser}:${postgresUser}::/:/bin/sh\n`);
  mkdirSync(join(files, 'tmp'));
  chmodSync(join(files, 'tmp'), 0o1777);
  const image = join(folder, 'postgres-image');
  mkdirSync(image);
  const layer = join(image, 'layer.tar');
  execFileSync('tar', ['-C', files, '--owner=0', '--group=0', '-cf', layer, '.']);
  rmSync(files, { recursive: true });
  const digest = createHash('sha256').update(readFileSync(layer)).digest('hex');
  const config = {
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    config: { Env: [`PATH=${join(postgres, 'bin')}:/bin`, 'TZ=UTC'] },
    rootfs: { type: 'layers', diff_ids: [`sha256:${digest}`] },
  };
  writeFileSync(join(image, 'config.json'), JSON.stringify(config));
  const manifest = [{ Config: 'config.json', RepoTags: [postgresImage], Layers: ['layer.tar'] }];
  writeFileSync(join(image, 'manifest.json'), JSON.stringify(manifest));
  const archive = join(dirname(image), 'postgres.tar');
  execFileSync('tar', ['-C', image, '-cf', archive, 'manifest.json', 'config.json', 'layer.tar']);
  rmSync(image, { recursive: true });
  return archive;
}
