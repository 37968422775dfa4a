import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadMallocTrim } from './malloc-trim.ts';

/** Prints how many MiB one call releases when 15 of every 16 blocks of 8 KiB (150 of 160 MiB) are free. */
const program = `
import { readFileSync } from 'node:fs';
import { loadMallocTrim } from ${JSON.stringify(join(import.meta.dirname, 'malloc-trim.ts'))};
const residentMiB = () => Number(/RssAnon:\\s+(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]) / 1024;
const trim = loadMallocTrim();
let blocks = Array.from({ length: 20_480 }, () => Buffer.alloc(8_192, 1));
const kept = blocks.filter((_, index) => index % 16 === 0);
blocks = undefined;
globalThis.gc();
// The first one leaves the freeing to another thread, the second waits for that.
globalThis.gc();
const before = residentMiB();
trim();
console.log(before - residentMiB(), kept.every((block) => block[8_191] === 1));
`;

test.runIf(loadMallocTrim())('trimming releases free memory between blocks that are in use', () => {
  const args = ['--no-warnings', '--expose-gc', '--input-type=module', '--eval', program];
  // Stop glibc from trimming the top of its heap automatically.
  const env = { ...process.env, MALLOC_TRIM_THRESHOLD_: `${2 ** 30}`, MALLOC_TOP_PAD_: '0' };
  const [mebibytes, intact] = execFileSync(process.execPath, args, { env }).toString().trim().split(' ');
  expect(Number(mebibytes)).toBeGreaterThan(50);
  expect(intact).toBe('true');
});
