/** Above this length, insertion sort is slower than the built-in sort. */
const few = 16;

/** Like `items.sort(compare)`, but faster for short arrays, for which the built-in sort's fixed cost dominates. */
export function sortFew<T>(items: T[], compare: (a: T, b: T) => number): T[] {
  if (items.length > few) return items.sort(compare);
  for (let next = 1; next < items.length; next++) {
    const item = items[next]!;
    let at = next;
    for (; at > 0 && compare(items[at - 1]!, item) > 0; at--) items[at] = items[at - 1]!;
    items[at] = item;
  }
  return items;
}
