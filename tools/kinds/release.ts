/** The sources of a Kubernetes release, as Go modules. They are downloaded and read, never compiled. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The modules that declare API types. They are versioned v0.X.Y for release 1.X.Y. */
export const apiModules = ['api', 'apimachinery', 'apiextensions-apiserver', 'kube-aggregator'] as const;

export interface Release {
  /** Such as `1.37.3` or `1.38.0-rc.0`. */
  readonly version: string;
  /** Such as `1.37`. */
  readonly minor: string;
  /** The directory of `k8s.io/NAME`, downloaded on first use. */
  module(name: 'kubernetes' | (typeof apiModules)[number]): string;
}

/**
 * Parses a release number. Its modules are downloaded on first use.
 * @throws Error if `text` is not a full release number
 */
export function openRelease(text: string): Release {
  const match = /^v?(1\.(\d+)(\.\d+(?:-(?:alpha|beta|rc)\.\d+)?))$/.exec(text);
  if (!match)
    throw new Error(`${JSON.stringify(text)} is not a full Kubernetes version: write it as 1.37.3 or 1.38.0-rc.0`);
  const [, version = '', minor, rest] = match;
  return {
    version,
    minor: `1.${minor}`,
    module: (name) => download(`k8s.io/${name}@v${name === 'kubernetes' ? 1 : 0}.${minor}${rest}`),
  };
}

function download(module: string): string {
  const directory = join(go('env', 'GOMODCACHE').stdout.trim(), module);
  if (existsSync(directory)) return directory;
  console.error(`downloading ${module}`);
  const { stderr } = go('mod', 'download', module);
  // Check the directory instead of the exit status: Go unpacks a module that needs a newer compiler, and then reports
  // an error.
  if (!existsSync(directory)) throw new Error(`cannot download ${module}: ${stderr.trim()}`);
  return directory;
}

function go(...args: string[]): { stdout: string; stderr: string } {
  const env = { ...process.env, GOTOOLCHAIN: 'local' };
  const result = spawnSync('go', args, { cwd: tmpdir(), env, encoding: 'utf8' });
  if (result.error)
    throw new Error(`cannot run "go", which is needed to download the Kubernetes sources: ${result.error.message}`);
  return result;
}
