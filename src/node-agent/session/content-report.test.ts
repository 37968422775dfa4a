import { expect, it } from 'vitest';
import { ContentReport, MAX_TOLD_AT_ONCE } from './content-report.ts';

const digest = (i: number) => i.toString(16).padStart(64, '0');

it('reports all digests in bounded parts, then only the changes', () => {
  const report = new ContentReport();
  const known = new Set<string>();
  const tell = (digests: ReadonlySet<string>) => {
    const parts = [];
    for (let part = report.next(digests); part; part = report.next(digests)) {
      const list = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex').match(/.{64}/g) ?? [];
      const [added, removed] = [list(part.added), list(part.removed)];
      expect(added.length + removed.length).toBeLessThanOrEqual(MAX_TOLD_AT_ONCE);
      if (part.first) known.clear();
      for (const one of added) known.add(one);
      for (const one of removed) known.delete(one);
      parts.push([part.first, added.length, removed.length]);
    }
    expect(known).toEqual(digests);
    return parts;
  };
  const many = new Set(Array.from({ length: MAX_TOLD_AT_ONCE + 10 }, (_, i) => digest(i)));
  expect(tell(many)).toEqual([
    [true, MAX_TOLD_AT_ONCE, 0],
    [false, 10, 0],
  ]);
  expect(tell(new Set([...many].slice(1).concat(digest(5_000))))).toEqual([[false, 1, 1]]);
  expect(tell(new Set())).toHaveLength(2);
});

it('a node without images sends one empty report', () => {
  const report = new ContentReport();
  const none = new Set<string>();
  expect(report.next(none)).toMatchObject({ first: true });
  expect(report.next(none)).toBeUndefined();
});
