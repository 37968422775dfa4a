import type { Cell, Column, Row } from '../api/table.ts';

/** The number of leading rows from which the column widths are computed. */
export const sampleRows = 200;
const mostCharacters = 48;
/** On a small screen, a wider column shrinks to this width at most. Narrower columns do not shrink. */
const leastCharacters = 24;

/**
 * Returns a `grid-template-columns` value in which each column's share grows with its longest sampled text, up to a
 * limit.
 */
export function columnWidths(columns: readonly Column[], rows: readonly Row[], withNamespace: boolean): string {
  const sample = rows.slice(0, sampleRows);
  const texts = columns.flatMap(({ name, priority }, index) =>
    priority === 0 ? [[name, ...sample.map(({ cells }) => plain(cells[index]))]] : [],
  );
  if (withNamespace) texts.unshift(['Namespace', ...sample.map(({ namespace }) => namespace)]);
  const widths = texts.map((column) => Math.min(mostCharacters, 2 + Math.max(...column.map((text) => text.length))));
  return widths.map((width) => `minmax(${Math.min(width, leastCharacters)}ch, ${width}fr)`).join(' ');
}

/** Ages count as empty, because they are always short. */
const plain = (cell: Cell | undefined) => (typeof cell === 'object' ? '' : String(cell ?? ''));
