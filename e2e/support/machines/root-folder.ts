/** Minimal Debian root directories, built once with debootstrap and then only read. */
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { must } from './run.ts';

export interface RootOptions {
  readonly suite?: 'bookworm' | 'trixie' | string;
  /** Packages to install in addition to the base system. */
  readonly packages?: readonly string[];
  /** A directory that caches downloaded packages for later roots. */
  readonly cache?: string;
}

/** Builds the directory unless it exists. Needs root, debootstrap and a Debian mirror, and takes a minute or more. */
export async function ensureRoot(folder: string, options: RootOptions = {}): Promise<void> {
  if (existsSync(folder)) return;
  const { suite = 'bookworm', packages = [], cache } = options;
  mkdirSync(dirname(folder), { recursive: true });
  const making = `${folder}.${process.pid}`;
  if (cache) mkdirSync(cache, { recursive: true });
  try {
    await must('debootstrap', [
      '--variant=minbase',
      ...(cache ? [`--cache-dir=${cache}`] : []),
      ...(packages.length > 0 ? [`--include=${packages.join(',')}`] : []),
      suite,
      making,
      'http://deb.debian.org/debian',
    ]);
    // Keeps packages that are installed later from starting services, because a machine may run without systemd.
    writeFileSync(`${making}/usr/sbin/policy-rc.d`, '#!/bin/sh\nexit 101\n', { mode: 0o755 });
    renameSync(making, folder);
  } catch (error) {
    rmSync(making, { recursive: true, force: true });
    // Ignores the error if another process created the directory first.
    if (!existsSync(folder)) throw error;
  }
}
