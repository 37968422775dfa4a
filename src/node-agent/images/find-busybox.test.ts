import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findStaticBusybox } from './find-busybox.ts';
import { pauseProgram } from './pause-program.ts';

test("finds a static busybox at EPEL's or Debian's path, and ignores a dynamic or truncated one", () => {
  const root = mkdtempSync(join(tmpdir(), 'trimast-busybox-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const directory of ['bin', 'usr/sbin']) mkdirSync(join(root, directory), { recursive: true });
  const [debian, epel] = [join(root, 'bin/busybox'), join(root, 'usr/sbin/busybox')];
  const staticProgram = pauseProgram('x64')!;
  expect(findStaticBusybox(root)).toBeUndefined();
  writeFileSync(debian, staticProgram.subarray(0, 100));
  expect(findStaticBusybox(root)).toBeUndefined();
  copyFileSync('/usr/bin/env', debian);
  expect(findStaticBusybox(root)).toBeUndefined();
  writeFileSync(epel, staticProgram);
  expect(findStaticBusybox(root)).toBe(epel);
  writeFileSync(debian, staticProgram);
  expect(findStaticBusybox(root)).toBe(debian);
});
