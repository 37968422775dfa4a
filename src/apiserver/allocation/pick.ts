/**
 * Picks a free offset in a range. The upper part of the range (the dynamic band) is scanned first, from a random start.
 * The lower part, which is reserved for explicit requests, is scanned last.
 */

/**
 * The maximum number of offsets that are tried in one band. A larger band may be reported as full although it has free
 * offsets.
 */
const maxTries = 1 << 17;

/** The first `reserved` offsets are allocated last. Returns undefined if no free offset was found. */
export function pickFree(
  size: bigint,
  reserved: bigint,
  random: () => number,
  isFree: (offset: bigint) => boolean,
): bigint | undefined {
  return scan(reserved, size, random, isFree) ?? scan(0n, reserved, random, isFree);
}

function scan(from: bigint, to: bigint, random: () => number, isFree: (offset: bigint) => boolean): bigint | undefined {
  const count = to - from;
  if (count <= 0n) return undefined;
  const start = BigInt(Math.floor(random() * Number(count)));
  const tries = count < BigInt(maxTries) ? count : BigInt(maxTries);
  for (let i = 0n; i < tries; i++) {
    const offset = from + ((start + i) % count);
    if (isFree(offset)) return offset;
  }
  return undefined;
}

/**
 * The size of the band for explicitly requested addresses (KEP-3070): 1/16 of the range, clamped to 16..256. A range of
 * at most 16 addresses has no such band.
 */
export function reservedAddresses(size: bigint): bigint {
  if (size <= 16n) return 0n;
  const part = size / 16n;
  return part < 16n ? 16n : part > 256n ? 256n : part;
}

/**
 * The size of the band for explicitly requested node ports (KEP-3668): 1/32 of the range, clamped to 16..128. A range
 * of fewer than 32 ports has no such band.
 */
export function reservedPorts(size: number): number {
  if (size < 32) return 0;
  return Math.min(128, Math.max(16, Math.floor(size / 32)));
}
