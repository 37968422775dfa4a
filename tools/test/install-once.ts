/** Installs pinned programs for tests and benchmarks into node_modules/.cache. A failure is printed. */
import { spawnSync } from 'node:child_process';
import { accessSync, constants, existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './files.ts';

export const kubernetesVersion = '1.34.3';
const goVersion = '1.25';
const toolsDirectory = join(root, 'node_modules/.cache/test-tools');
const installTimeoutMs = 20 * 60_000;

/** Installs Go if it is missing. Returns whether `go` is on PATH afterwards. */
export function installGo(): boolean {
  const go = isOnPath('go') ? undefined : installConda('go-nocgo', goVersion);
  if (go) process.env.PATH += `:${go}`;
  return isOnPath('go');
}

export function installConda(name: string, version: string): string | undefined {
  const client = ['micromamba', 'mamba', 'conda'].find(isOnPath);
  if (!client) {
    console.log(`cannot install ${name} ${version}: install micromamba, or put the program on PATH`);
    return undefined;
  }
  return installOnce(`${name}-${version}`, (prefix) => [
    [client, 'create', '-q', '-y', '-p', prefix, '--override-channels', '-c', 'conda-forge', `${name}=${version}`],
  ]);
}

/** Returns the directory of the installed programs, or undefined if a command failed. */
export function installOnce(name: string, commands: (prefix: string) => [string, ...string[]][]): string | undefined {
  const prefix = join(toolsDirectory, name);
  const stamp = join(prefix, 'installed');
  if (!existsSync(stamp)) {
    console.log(`installing ${name}`);
    rmSync(prefix, { recursive: true, force: true });
    for (const [program, ...args] of commands(prefix)) {
      const { status, error, stderr } = spawnSync(program, args, { encoding: 'utf8', timeout: installTimeoutMs });
      if (status === 0) continue;
      console.log(`${program} ${args.join(' ')} failed:\n${error?.message ?? stderr}`);
      return undefined;
    }
    writeFileSync(stamp, '');
  }
  return join(prefix, 'bin');
}

export function isOnPath(program: string): boolean {
  return (process.env.PATH ?? '').split(':').some((folder) => {
    try {
      accessSync(join(folder, program), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}
