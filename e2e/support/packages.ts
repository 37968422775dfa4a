/** The release packages, built once per test run. */
import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { inject } from 'vitest';
import { launcher } from './machines/masters.ts';
import { must } from './machines/run.ts';

/** A script that repacks a Debian package as version 1.1. Arguments: DEB SCRATCH_DIRECTORY NEW_DEB. */
const repackAsNextVersion = `
  dpkg-deb -R "$1" "$2"
  sed -i 's/^Version: .*/Version: 1.1/' "$2/DEBIAN/control"
  sed -i 's/"version":"1.0"/"version":"1.1"/' "$2/usr/lib/trimast/dist/package.json"
  dpkg-deb -Zzstd -z1 -b "$2" "$2.deb"
  mv "$2.deb" "$3"`;

/** Fills `target` with the packages of version 1.0, and with `next.deb`: the same program as version 1.1. */
export async function copyPackages(target: string): Promise<void> {
  const directory = inject('packageDirectory');
  const [out, scratch] = [join(directory, 'out'), join(directory, 'next')];
  const next = join(out, 'next.deb');
  if (!existsSync(next)) {
    for (const leftover of [out, scratch]) rmSync(leftover, { recursive: true, force: true });
    await must(launcher, ['package', '--quick', '--version', '1.0', '--out', out]);
    const first = join(out, readdirSync(out).find((name) => name.endsWith('.deb'))!);
    await must('sh', ['-ec', repackAsNextVersion, 'sh', first, scratch, next]);
  }
  cpSync(out, target, { recursive: true });
}
