/**
 * Assigns endpoints to consecutive slots. Existing endpoints keep their slot where possible, so adding or removing one
 * changes only a few kernel elements, however long the list is. Pure.
 */
export function arrange(before: readonly string[], wanted: readonly string[]): readonly string[] {
  const missing = new Set(wanted);
  const places: (string | undefined)[] = before.map((one) => (missing.delete(one) ? one : undefined));
  for (const one of missing) {
    const hole = places.indexOf(undefined);
    if (hole < 0) places.push(one);
    else places[hole] = one;
  }
  for (;;) {
    while (places.length > 0 && places.at(-1) === undefined) places.pop();
    const hole = places.indexOf(undefined);
    if (hole < 0) break;
    places[hole] = places.pop();
  }
  const result = places as string[];
  return result.length === before.length && result.every((one, i) => one === before[i]) ? before : result;
}
