type Labels = Readonly<Record<string, string>>;

/** Whether two label maps are equal, ignoring order. An absent map counts as empty. */
export function sameLabels(one: Labels = {}, other: Labels = {}): boolean {
  if (one === other) return true;
  const names = Object.keys(one);
  return names.length === Object.keys(other).length && names.every((name) => one[name] === other[name]);
}
