import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runtimeFlags } from './runtime-flags.ts';

const launcher = join(import.meta.dirname, '../../../trimast');
const main = join(import.meta.dirname, '../../cli/main.ts');
const printAtExit = `process.on('exit', () => console.error(JSON.stringify([process.env.MALLOC_ARENA_MAX, ...process.execArgv])))`;

/** Runs a command, and returns its final MALLOC_ARENA_MAX followed by its Node.js flags. */
function settingsOf([command, ...args]: readonly string[], environment = {}): (string | null)[] {
  const preload = `--import=data:text/javascript,${encodeURIComponent(printAtExit)}`;
  const env = { ...process.env, MALLOC_ARENA_MAX: undefined, NODE_OPTIONS: preload, ...environment };
  const { stderr } = spawnSync(command!, [...args, '--help'], { env, encoding: 'utf8' });
  const settings: (string | null)[] = JSON.parse(stderr.trim().split('\n').at(-1)!);
  return settings.filter((setting) => !setting?.startsWith('--disable-warning'));
}

test.each(['master', 'agent', 'lb'] as const)(
  'the launcher starts %s with the flags of its runtime profile',
  (kind) => {
    expect(settingsOf([launcher, kind])).toEqual(['2', ...runtimeFlags(kind)]);
  },
);

test('TRIMAST_RUNTIME_PROFILE=none disables the flags and the allocator settings', () => {
  expect(settingsOf([launcher, 'master'], { TRIMAST_RUNTIME_PROFILE: 'none' })).toEqual([null]);
});

test('flags inherited from an earlier release are replaced, and other Node.js options are kept', () => {
  const inherited = ['--no-parallel-scavenge', '--heap-growing-percent=40', '--expose-gc', '--v8-pool-size=1'];
  const settings = settingsOf([process.execPath, ...inherited, '--max-old-space-size=512', main, 'master']);
  expect(settings).toEqual(['2', '--max-old-space-size=512', ...runtimeFlags('master')]);
});

test('an unknown Node.js version gets documented flags only', () => {
  for (const flag of [...runtimeFlags('master', 99), ...runtimeFlags('agent', 99)])
    expect(process.allowedNodeEnvironmentFlags.has(flag), flag).toBe(true);
});

/** Passes many buffers through a thread with a small heap, and prints the number of full collections. */
const thread = `
  const { PerformanceObserver, constants } = await import('node:perf_hooks');
  const heap = Array.from({ length: 60_000 }, (_, number) => ({ number, list: [number] }));
  gc();
  let full = 0;
  new PerformanceObserver((list) => {
    full += list.getEntries().filter(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
  }).observe({ entryTypes: ['gc'] });
  const passing = [];
  for (let turn = 0; turn < 800; turn++) {
    for (let count = 0; count < 80; count++) passing.push({ bytes: Buffer.allocUnsafeSlow(16_384) });
    passing.splice(0, passing.length - 40);
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
  process.stdout.write(String(heap.length > 0 && full));`;

function fullCollections(flags: readonly string[]): number {
  const program = `new (await import('node:worker_threads')).Worker(${JSON.stringify(thread)}, { eval: true });`;
  return Number(execFileSync(process.execPath, [...flags, '--expose-gc', '--input-type=module', '--eval', program]));
}

test("with a master's flags, short-lived buffers do not cause repeated full collections in a thread", () => {
  const without = fullCollections(runtimeFlags('lb'));
  expect(without).toBeGreaterThan(6);
  expect(fullCollections(runtimeFlags('master'))).toBeLessThan(without / 3);
});
