/**
 * Reads the type descriptors that a Go program keeps for reflection (Go's `internal/abi`), from an unstripped 64-bit
 * little-endian ELF file.
 */
import { readFileSync } from 'node:fs';

export const goKinds = {
  bool: 1,
  uint8: 8,
  uint64: 11,
  float32: 13,
  float64: 14,
  map: 21,
  pointer: 22,
  slice: 23,
  string: 24,
  struct: 25,
};

export interface GoField {
  readonly tag: string;
  readonly name: string;
  readonly isEmbedded: boolean;
  readonly type: number;
}

const sectionTypes = { symbols: 2, relocations: 4, noBits: 8 };
/** Offsets in a type descriptor. */
const at = { kind: 23, name: 40, element: 48, mapElement: 56, fields: 56, fieldCount: 64 };
const fieldBytes = 24;

/** A type is identified by the address of its descriptor. */
export class GoTypes {
  readonly #file: Buffer;
  readonly #sections;
  /**
   * The relocation targets by address. In a position-independent program, the loader fills in the pointers from these.
   */
  readonly #relocated = new Map<number, number>();
  readonly #start: number;

  constructor(path: string) {
    this.#file = readFileSync(path);
    this.#sections = Array.from({ length: this.#file.readUInt16LE(60) }, (_, index) => {
      const header = this.#word(40) + index * 64;
      const [address, offset, size] = [this.#word(header + 16), this.#word(header + 24), this.#word(header + 32)];
      return {
        type: this.#file.readUInt32LE(header + 4),
        link: this.#file.readUInt32LE(header + 40),
        address,
        offset,
        size,
      };
    });
    for (const { type, offset, size } of this.#sections)
      for (let entry = offset; type === sectionTypes.relocations && entry < offset + size; entry += 24)
        this.#relocated.set(this.#word(entry), this.#word(entry + 16));
    this.#start = this.#symbol('runtime.types');
  }

  /**
   * Returns, by name, the struct types whose name is among `names`, such as `v1alpha1.IngressRoute`. Throws if two
   * packages have a type of that name.
   */
  findStructs(names: readonly string[]): Map<string, number> {
    const found = new Map<string, number>();
    const end = this.#symbol('runtime.etypes');
    for (let type = this.#start; type < end - 80; type += 8) {
      if (this.kind(type) !== goKinds.struct || !this.#relocated.has(type + at.fields)) continue;
      const nameOffset = this.#file.readUInt32LE(this.#offset(type + at.name));
      if (nameOffset >= end - this.#start || !names.includes(this.name(type))) continue;
      if (found.has(this.name(type))) throw new Error(`two packages have the type ${this.name(type)}`);
      found.set(this.name(type), type);
    }
    return found;
  }

  kind(type: number): number {
    return this.#file[this.#offset(type + at.kind)]! & 31;
  }

  name(type: number): string {
    return this.#text(this.#start + this.#file.readUInt32LE(this.#offset(type + at.name))).name.replace(/^\*/, '');
  }

  /** Returns the element type of a pointer, slice or map. */
  element(type: number): number {
    return this.#pointer(type + (this.kind(type) === goKinds.map ? at.mapElement : at.element));
  }

  fields(type: number): GoField[] {
    return Array.from({ length: this.#word(this.#offset(type + at.fieldCount)) }, (_, index) => {
      const field = this.#pointer(type + at.fields) + index * fieldBytes;
      return { ...this.#text(this.#pointer(field)), type: this.#pointer(field + 8) };
    });
  }

  /** Decodes a name: a flags byte, then the name and an optional tag, each preceded by its length as a varint. */
  #text(address: number): Omit<GoField, 'type'> {
    let offset = this.#offset(address);
    const flags = this.#file[offset++]!;
    const next = () => {
      let length = this.#file[offset++]!;
      if (length >= 128) length += (this.#file[offset++]! - 1) * 128;
      offset += length;
      return this.#file.toString('utf8', offset - length, offset);
    };
    return { name: next(), tag: flags & 2 ? next() : '', isEmbedded: (flags & 8) !== 0 };
  }

  #symbol(name: string): number {
    const table = this.#sections.find(({ type }) => type === sectionTypes.symbols);
    for (let entry = table?.offset ?? 0; table && entry < table.offset + table.size; entry += 24) {
      const start = this.#sections[table.link]!.offset + this.#file.readUInt32LE(entry);
      if (this.#file.toString('latin1', start, start + name.length + 1) === `${name}\0`) return this.#word(entry + 8);
    }
    throw new Error(`the program has no symbol ${name}; it must be built with Go and not be stripped`);
  }

  #pointer(address: number): number {
    return this.#relocated.get(address) ?? this.#word(this.#offset(address));
  }

  #offset(address: number): number {
    const section = this.#sections.find(
      (one) =>
        one.address > 0 &&
        one.type !== sectionTypes.noBits &&
        address >= one.address &&
        address < one.address + one.size,
    );
    return section ? section.offset + address - section.address : 0;
  }

  #word(offset: number): number {
    return Number(this.#file.readBigUInt64LE(offset));
  }
}
