/** Finds a busybox that runs alone in an image, which has no libraries. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Debian's path, and that of Fedora and EPEL. */
const paths = ['/bin/busybox', '/usr/sbin/busybox'];
/** PT_INTERP, the segment that names the dynamic linker. */
const interpreterSegment = 3;

/** Returns the path of a statically linked busybox below `root`, or undefined. */
export function findStaticBusybox(root = '/'): string | undefined {
  return paths.map((path) => join(root, path)).find((path) => existsSync(path) && isStatic(readFileSync(path)));
}

/** Whether the file is a 64-bit little-endian ELF program that needs no dynamic linker. */
function isStatic(file: Buffer): boolean {
  if (file.length < 64 || file.toString('latin1', 0, 6) !== '\x7fELF\x02\x01') return false;
  const [start, size, count] = [Number(file.readBigUInt64LE(32)), file.readUInt16LE(54), file.readUInt16LE(56)];
  const offsets = Array.from({ length: count }, (_, index) => start + index * size);
  return offsets.every((offset) => offset + 4 <= file.length && file.readUInt32LE(offset) !== interpreterSegment);
}
