import fc from 'fast-check';
import { expect, it } from 'vitest';
import { mergeLines, parseTimedLine, type TimedLine } from './merge-lines.ts';

async function* linesOf(lines: readonly TimedLine[]): AsyncGenerator<TimedLine> {
  yield* lines;
}

it('mergeLines yields all lines in time order, and keeps the order within each log', async () => {
  const logs = fc.array(
    fc.array(fc.nat(50)).map((times) => times.sort((a, b) => a - b)),
    { maxLength: 5 },
  );
  await fc.assert(
    fc.asyncProperty(logs, async (all) => {
      const given = all.map((times, log) =>
        times.map((time, i) =>
          parseTimedLine(`2026-01-02T03:04:05.${String(time).padStart(2, '0')}Z ${i}`, String(log)),
        ),
      );
      const merged = await Array.fromAsync(mergeLines(given.map((lines) => linesOf(lines))));
      expect(merged.map(({ time }) => time)).toEqual(
        given
          .flat()
          .map(({ time }) => time)
          .sort(),
      );
      for (const [log, lines] of given.entries())
        expect(merged.filter(({ from }) => from === String(log))).toEqual(lines);
    }),
    { seed: 7, numRuns: 100 },
  );
});
