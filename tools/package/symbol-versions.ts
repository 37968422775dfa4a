/**
 * Compares the symbol versions that a 64-bit little-endian ELF file needs with those of RHEL 9, the oldest supported
 * system.
 */

/** The highest version of each family that RHEL 9 has. */
const baseline: Readonly<Record<string, string>> = {
  GLIBC: '2.34',
  GLIBCXX: '3.4.29',
  CXXABI: '1.3.13',
  GCC: '11.0',
  LIBATOMIC: '1.2',
};

const sectionTypes = { symbols: 11, neededVersions: 0x6ffffffe, symbolVersions: 0x6fffffff };
const symbolBytes = 24;
const conditionWait = '_ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE';

interface NeededVersion {
  readonly name: string;
  /** The file offset of its Elf64_Vernaux: u32 hash, u16 flags, u16 index, u32 name, u32 next. */
  readonly offset: number;
  readonly symbols: readonly string[];
}

/**
 * Checks that the ELF file needs only symbol versions that RHEL 9 has.
 *
 * @throws Error that names each missing version, with its symbols
 */
export function checkSymbolVersions(elf: Buffer, file: string): void {
  const missing = neededVersions(elf).filter(({ name }) => !isInBaseline(name));
  if (missing.length === 0) return;
  const list = missing.map(({ name, symbols }) => `${name} (${symbols.join(', ')})`).join(', ');
  throw new Error(`${file} would not run on RHEL 9: it needs ${list}. Use a build for older systems`);
}

export function isInBaseline(version: string): boolean {
  const [, family = '', number = ''] = /^([A-Z]+)_([\d.]+)$/.exec(version) ?? [];
  const highest = baseline[family];
  return highest !== undefined && number.localeCompare(highest, 'en', { numeric: true }) <= 0;
}

/**
 * GCC 12 gave `std::condition_variable::wait` the new version GLIBCXX_3.4.30, whose only difference is that a waiting
 * thread can be cancelled. Neither Node.js nor RocksDB cancels threads. If nothing else needs that version, this binds
 * the function to its earlier version, in place. The package then needs no libstdc++ of its own.
 */
export function bindEarlierConditionWait(elf: Buffer): void {
  const versions = neededVersions(elf);
  const later = versions.find(({ name }) => name === 'GLIBCXX_3.4.30');
  const earlier = versions.find(({ name }) => name === 'GLIBCXX_3.4.11');
  if (!earlier || later?.symbols.join() !== conditionWait) return;
  for (const field of [0, 8]) elf.writeUInt32LE(elf.readUInt32LE(earlier.offset + field), later.offset + field);
}

function neededVersions(elf: Buffer): NeededVersion[] {
  const needs = findSection(elf, sectionTypes.neededVersions);
  const symbols = findSection(elf, sectionTypes.symbols);
  const indexes = findSection(elf, sectionTypes.symbolVersions);
  const text = (field: number) => {
    const start = needs.linkedOffset + elf.readUInt32LE(field);
    return elf.toString('latin1', start, elf.indexOf(0, start));
  };
  const numbers = Array.from({ length: symbols.size / symbolBytes }, (_, number) => number);
  const byIndex = Map.groupBy(numbers, (number) => elf.readUInt16LE(indexes.offset + 2 * number) & 0x7fff);
  return chain(elf, needs.offset)
    .flatMap((library) => chain(elf, library + elf.readUInt32LE(library + 8)))
    .map((offset) => ({
      name: text(offset + 8),
      offset,
      symbols: (byIndex.get(elf.readUInt16LE(offset + 6)) ?? []).map((number) =>
        text(symbols.offset + number * symbolBytes),
      ),
    }));
}

/** Returns the offsets of a linked list of records, each of which holds the distance to the next at byte 12. */
function chain(elf: Buffer, offset: number): number[] {
  const next = elf.readUInt32LE(offset + 12);
  return next === 0 ? [offset] : [offset, ...chain(elf, offset + next)];
}

function findSection(elf: Buffer, type: number): { offset: number; size: number; linkedOffset: number } {
  if (elf.toString('latin1', 0, 6) !== '\x7fELF\x02\x01')
    throw new Error('the binary is not a 64-bit little-endian ELF file');
  const long = (at: number) => Number(elf.readBigUInt64LE(at));
  const headers = Array.from({ length: elf.readUInt16LE(60) }, (_, index) => long(40) + index * elf.readUInt16LE(58));
  const header = headers.find((at) => elf.readUInt32LE(at + 4) === type);
  if (header === undefined) throw new Error(`the ELF file has no section of type ${type}`);
  const linked = headers[elf.readUInt32LE(header + 40)]!;
  return { offset: long(header + 24), size: long(header + 32), linkedOffset: long(linked + 24) };
}
