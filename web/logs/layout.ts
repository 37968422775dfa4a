/** Computes the positions of lines without rendering them. */

export interface LineLayout {
  readonly heightPx: number;
  topOf(line: number): number;
  /** Returns the line at this vertical offset. */
  lineAt(topPx: number): number;
}

/**
 * `lengths` is the number of characters in each line. `columns` is the number of characters per row, or undefined if
 * lines do not wrap.
 */
export function lineLayout(lengths: readonly number[], columns: number | undefined, linePx: number): LineLayout {
  const count = lengths.length;
  if (columns === undefined) {
    return {
      heightPx: count * linePx,
      topOf: (line) => line * linePx,
      lineAt: (topPx) => Math.max(0, Math.min(count - 1, Math.floor(topPx / linePx))),
    };
  }
  const tops = new Float64Array(count + 1);
  for (let line = 0; line < count; line++)
    tops[line + 1] = tops[line]! + linePx * Math.max(1, Math.ceil(lengths[line]! / columns));
  return {
    heightPx: tops[count]!,
    topOf: (line) => tops[line] ?? 0,
    lineAt(topPx) {
      let low = 0;
      let high = count - 1;
      while (low < high) {
        const middle = (low + high + 1) >>> 1;
        if (tops[middle]! <= topPx) low = middle;
        else high = middle - 1;
      }
      return Math.max(0, low);
    },
  };
}
