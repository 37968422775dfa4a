/** A line diff of two texts, with context lines. */

export interface DiffLine {
  /** `gap` stands for omitted lines that are the same in both texts. */
  readonly type: 'same' | 'added' | 'removed' | 'gap';
  readonly text: string;
}

/** The number of unchanged lines shown before and after each difference. */
const contextLines = 3;
/**
 * The maximum size of the comparison table. Beyond it, diffing would take too long, so the differing parts are shown
 * one after the other.
 */
const maxCells = 4_000_000;

/** Returns an empty list if the texts are equal, ignoring a final newline. */
export function diffLines(before: string, after: string): DiffLine[] {
  const [from, to] = [before, after].map((text) => text.replace(/\n$/, '').split('\n')) as [string[], string[]];
  let start = 0;
  while (start < from.length && start < to.length && from[start] === to[start]) start++;
  let end = 0;
  while (end < from.length - start && end < to.length - start && from.at(-1 - end) === to.at(-1 - end)) end++;
  const same = (text: string): DiffLine => ({ type: 'same', text });
  const all = [
    ...from.slice(0, start).map(same),
    ...compare(from.slice(start, from.length - end), to.slice(start, to.length - end)),
    ...from.slice(from.length - end).map(same),
  ];
  return leaveOutSame(all);
}

/**
 * Diffs by longest common subsequence (LCS). `lengths[i * width + j]` is the length of the LCS of `from.slice(i)` and
 * `to.slice(j)`.
 */
function compare(from: readonly string[], to: readonly string[]): DiffLine[] {
  const removed = (text: string): DiffLine => ({ type: 'removed', text });
  const added = (text: string): DiffLine => ({ type: 'added', text });
  const width = to.length + 1;
  if ((from.length + 1) * width > maxCells) return [...from.map(removed), ...to.map(added)];
  const lengths = new Uint32Array((from.length + 1) * width);
  for (let i = from.length - 1; i >= 0; i--) {
    for (let j = to.length - 1; j >= 0; j--) {
      lengths[i * width + j] =
        from[i] === to[j]
          ? 1 + lengths[(i + 1) * width + j + 1]!
          : Math.max(lengths[(i + 1) * width + j]!, lengths[i * width + j + 1]!);
    }
  }
  const lines: DiffLine[] = [];
  let [i, j] = [0, 0];
  while (i < from.length && j < to.length) {
    if (from[i] === to[j]) {
      lines.push({ type: 'same', text: from[i]! });
      i++;
      j++;
    } else if (lengths[(i + 1) * width + j]! >= lengths[i * width + j + 1]!) lines.push(removed(from[i++]!));
    else lines.push(added(to[j++]!));
  }
  return [...lines, ...from.slice(i).map(removed), ...to.slice(j).map(added)];
}

function leaveOutSame(lines: readonly DiffLine[]): DiffLine[] {
  const isNear = new Uint8Array(lines.length);
  lines.forEach(({ type }, index) => {
    if (type !== 'same') isNear.fill(1, Math.max(0, index - contextLines), index + contextLines + 1);
  });
  if (!isNear.includes(1)) return [];
  return lines.flatMap((line, index): DiffLine[] => {
    if (isNear[index]) return [line];
    return index === 0 || isNear[index - 1] ? [{ type: 'gap', text: '' }] : [];
  });
}
