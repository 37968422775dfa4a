import { gzipSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import { Prng } from '../../src/lib/prng.ts';
import { readForwardMessage } from '../../src/log-agent/receivers/read-forward-message.ts';
import { uint32 } from './bytes.ts';
import { supervise } from './supervise.ts';
import { parserNames, type Target } from './types.ts';

vi.setConfig({ testTimeout: 60_000 });

/** Seeds that have found a bug. */
const regressions: Readonly<Record<string, readonly number[]>> = {
  spdy: [268],
  bgp: [268],
  msgpack: [1_174, 5_538, 12_482],
};

test.each(parserNames)(
  'the %s parser has more than one outcome on generated cases, and never crashes',
  async (name) => {
    const { target }: { target: Target } = await import(`./targets/${name}.ts`);
    const outcomes = new Set<string>();
    for (const seed of [...Array(100).keys(), ...(regressions[name] ?? [])]) outcomes.add(await target(new Prng(seed)));
    expect(outcomes.size).toBeGreaterThan(1);
  },
);

test('a small compressed log message that unpacks into a million objects is rejected for its memory use', async () => {
  const count = 1_000_000;
  const packed = gzipSync(Buffer.concat([Buffer.from([0xdd]), uint32(count), Buffer.alloc(count, 0x80)]));
  const options = Buffer.from('\x81\xaacompressed\xa4gzip', 'latin1');
  const bytes = Buffer.concat([Buffer.from([0x93, 0xa0, 0xc6]), uint32(packed.length), packed, options]);
  const message = await readForwardMessage(bytes, 2 * count);
  expect(() => [...message!.entries]).toThrow('bytes of memory');
});

test.each(['crash', 'hang', 'memory', 'growth'])('the supervisor reports a finding of kind %s', async (kind) => {
  const module = `${new URL('./testing/faulty.ts', import.meta.url).href}?${kind}`;
  const limits = { maxMemoryMib: 96, maxGrowthMib: 4, hangMs: kind === 'hang' ? 200 : 60_000 };
  const { findings } = await supervise({ module, seed: 7, maxCases: 10, durationMs: 60_000, ...limits });
  expect(findings.map((finding) => finding.kind)).toEqual([kind]);
});
