type Labels = Readonly<Record<string, string>>;

/** In whichever order; absent ones are none. */
export function sameLabels(one: Labels = {}, other: Labels = {}): boolean {
  if (one === other) return true;
  const names = Object.keys(one);
  return names.length === Object.keys(other).length && names.every((name) => one[name] === other[name]);
}
