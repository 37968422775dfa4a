/** Searches a log, and splits a line into styled segments for rendering. */
import type { StyledRange } from './ansi.ts';
import type { LogLine } from './line.ts';

/** Uses a case-insensitive pattern, because lowercasing can change a text's length. */
const patternOf = (find: string) => new RegExp(RegExp.escape(find), 'gi');

/** Returns the indexes of the lines that contain the text, ignoring case. */
export function findHits(lines: readonly LogLine[], find: string): readonly number[] {
  if (find === '') return [];
  const pattern = patternOf(find);
  const found: number[] = [];
  for (const [index, { text }] of lines.entries()) if (text.search(pattern) >= 0) found.push(index);
  return found;
}

export interface Piece {
  readonly text: string;
  readonly className: string;
  readonly isHit: boolean;
}

export function pieces(text: string, styles: readonly StyledRange[], find: string): readonly Piece[] {
  const hits =
    find === '' ? [] : [...text.matchAll(patternOf(find))].map((hit) => [hit.index, hit.index + hit[0].length]);
  if (hits.length === 0 && styles.length === 0) return [{ text, className: '', isHit: false }];
  const borders = [0, text.length, ...hits.flat(), ...styles.flatMap(({ from, until }) => [from, until])];
  const cuts = [...new Set(borders)].sort((a, b) => a - b);
  return cuts.slice(1).map((until, index) => {
    const from = cuts[index]!;
    const holds = (start = 0, end = 0) => start <= from && until <= end;
    return {
      text: text.slice(from, until),
      className: styles.find((range) => holds(range.from, range.until))?.className ?? '',
      isHit: hits.some(([start, end]) => holds(start, end)),
    };
  });
}
