/**
 * Exports a released version's sources from the repository's history. This is not possible in a clone without history.
 */
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

const repository = resolve(import.meta.dirname, '../..');
/** The launcher records in this directory that the packages are installed. */
const kept = '.cache/trimast';

export function hasRelease(commit: string): boolean {
  return spawnSync('git', ['-C', repository, 'cat-file', '-e', `${commit}^{commit}`]).status === 0;
}

export class Release {
  readonly folder = mkdtempSync(join(tmpdir(), 'trimast-released-'));

  /** Exports only `paths` if given. Otherwise exports the whole release, ready to run. */
  constructor(commit: string, ...paths: string[]) {
    const archive = execFileSync('git', ['-C', repository, 'archive', commit, ...paths], { maxBuffer: 2 ** 28 });
    execFileSync('tar', ['x', '-C', this.folder], { input: archive });
    if (paths.length > 0) return;
    // Links to this repository's installed packages, but not to `.cache`, which holds each version's own build output.
    // Only the launcher's record of the installation is copied from there.
    const from = join(repository, 'node_modules');
    const to = join(this.folder, 'node_modules');
    mkdirSync(join(to, kept), { recursive: true });
    for (const name of readdirSync(from)) if (name !== '.cache') symlinkSync(join(from, name), join(to, name));
    cpSync(join(from, kept, 'node'), join(to, kept, 'node'));
  }

  /** Runs the release's `trimast` on a local cluster, without blocking this process. */
  run(dir: string, ...args: string[]): Promise<unknown> {
    return promisify(execFile)(join(this.folder, 'trimast'), ['--dir', dir, ...args], { maxBuffer: 2 ** 26 });
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
