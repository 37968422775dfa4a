/**
 * Yields the output of `JSON.stringify` in chunks, splitting members and elements down to `depth` levels. It does not
 * support `toJSON`.
 */
export function* jsonPieces(value: unknown, depth: number): Generator<string> {
  if (depth === 0 || typeof value !== 'object' || value === null) {
    yield JSON.stringify(value) ?? 'null';
    return;
  }
  const isArray = Array.isArray(value);
  let before = isArray ? '[' : '{';
  for (const [name, member] of isArray ? value.entries() : Object.entries(value)) {
    if (!isArray && member === undefined) continue;
    yield isArray ? before : `${before}${JSON.stringify(name)}:`;
    yield* jsonPieces(member, depth - 1);
    before = ',';
  }
  yield before === ',' ? (isArray ? ']' : '}') : isArray ? '[]' : '{}';
}
