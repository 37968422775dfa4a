/** Decodes MessagePack values from a complete buffer. {@link MsgpackFrames} provides such buffers from a stream. */
import { MsgpackError } from './msgpack-error.ts';

export interface MsgpackExtension {
  readonly extension: number;
  readonly bytes: Buffer;
}

export interface MsgpackMap {
  readonly [name: string]: MsgpackValue;
}

/** Integers outside JavaScript's safe range are bigints. */
export type MsgpackValue =
  | string
  | number
  | bigint
  | boolean
  | null
  | Buffer
  | MsgpackExtension
  | readonly MsgpackValue[]
  | MsgpackMap;

const maxDepth = 64;
/** The memory limit per top-level value. One input byte can become an object, so the input size does not bound it. */
const maxMemoryBytes = 128 * 2 ** 20;
/** The estimated memory use of decoded values in bytes, excluding the content of strings. */
const memoryBytes = { value: 32, view: 120, map: 200 } as const;

export class MsgpackReader {
  readonly #bytes: Buffer;
  readonly #texts: 'strings' | 'bytes';
  #at = 0;
  #memoryBytes = 0;

  /**
   * With `texts` set to `bytes`, strings are returned as Buffers, for senders that put binary data in them. Map keys
   * are always strings.
   */
  constructor(bytes: Buffer, texts: 'strings' | 'bytes' = 'strings') {
    this.#bytes = bytes;
    this.#texts = texts;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** Whether the next value is a string or binary. */
  get isAtBytes(): boolean {
    const type = this.#bytes[this.#at] ?? 0;
    return (type >= 0xa0 && type <= 0xbf) || (type >= 0xc4 && type <= 0xc6) || (type >= 0xd9 && type <= 0xdb);
  }

  /**
   * Reads only an array's header and returns its size, or undefined if the value is not an array.
   *
   * @throws MsgpackError
   */
  enterArray(): number | undefined {
    const type = this.#unsigned(1);
    if (type >= 0x90 && type <= 0x9f) return type & 0x0f;
    return type === 0xdc || type === 0xdd ? this.#unsigned(type === 0xdc ? 2 : 4) : undefined;
  }

  /**
   * Decodes the next value. Binary values are views into the input.
   *
   * @throws MsgpackError
   */
  read(depth = 0): MsgpackValue {
    if (depth > maxDepth) throw new MsgpackError(`a MessagePack value has more than ${maxDepth} levels of nesting`);
    if (depth === 0) this.#memoryBytes = 0;
    this.#charge(memoryBytes.value);
    const type = this.#unsigned(1);
    if (type <= 0x7f) return type;
    if (type <= 0x8f) return this.#map(type & 0x0f, depth);
    if (type <= 0x9f) return this.#array(type & 0x0f, depth);
    if (type <= 0xbf) return this.#text(type & 0x1f);
    if (type >= 0xe0) return type - 256;
    switch (type) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xc4:
      case 0xc5:
      case 0xc6:
        return this.#view(this.#unsigned(1 << (type - 0xc4)));
      case 0xc7:
      case 0xc8:
      case 0xc9:
        return this.#extension(this.#unsigned(1 << (type - 0xc7)));
      case 0xca:
        return this.#take(4).readFloatBE();
      case 0xcb:
        return this.#take(8).readDoubleBE();
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.#unsigned(1 << (type - 0xcc));
      case 0xcf:
        return shortest(this.#take(8).readBigUInt64BE());
      case 0xd0:
      case 0xd1:
      case 0xd2: {
        const size = 1 << (type - 0xd0);
        return this.#take(size).readIntBE(0, size);
      }
      case 0xd3:
        return shortest(this.#take(8).readBigInt64BE());
      case 0xd4:
      case 0xd5:
      case 0xd6:
      case 0xd7:
      case 0xd8:
        return this.#extension(1 << (type - 0xd4));
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.#text(this.#unsigned(1 << (type - 0xd9)));
      case 0xdc:
      case 0xdd:
        return this.#array(this.#unsigned(type === 0xdc ? 2 : 4), depth);
      case 0xde:
      case 0xdf:
        return this.#map(this.#unsigned(type === 0xde ? 2 : 4), depth);
      default:
        throw new MsgpackError('a MessagePack value has an unknown type byte');
    }
  }

  #text(size: number): string | Buffer {
    return this.#texts === 'bytes' ? this.#view(size) : this.#take(size).toString('utf8');
  }

  #view(size: number): Buffer {
    this.#charge(memoryBytes.view);
    return this.#take(size);
  }

  #charge(bytes: number): void {
    this.#memoryBytes += bytes;
    if (this.#memoryBytes > maxMemoryBytes)
      throw new MsgpackError(
        `a decoded MessagePack value would take more than ${maxMemoryBytes} bytes of memory: send smaller chunks`,
      );
  }

  #array(size: number, depth: number): MsgpackValue[] {
    const values: MsgpackValue[] = [];
    for (let index = 0; index < size; index++) values.push(this.read(depth + 1));
    return values;
  }

  #map(size: number, depth: number): MsgpackMap {
    this.#charge(memoryBytes.map);
    // Without a prototype, `__proto__` is an ordinary key.
    const map: Record<string, MsgpackValue> = Object.create(null);
    for (let index = 0; index < size; index++) {
      const name = scalarText(this.read(depth + 1), 'the key of a map');
      map[name] = this.read(depth + 1);
    }
    return map;
  }

  #extension(size: number): MsgpackExtension {
    const [extension = 0] = this.#take(1);
    return { extension, bytes: this.#view(size) };
  }

  #unsigned(size: number): number {
    return this.#take(size).readUIntBE(0, size);
  }

  #take(size: number): Buffer {
    const end = this.#at + size;
    if (end > this.#bytes.length) throw new MsgpackError('the MessagePack data ends in the middle of a value');
    const taken = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return taken;
  }
}

/**
 * Converts a scalar value to a string. `what` names the value in the error.
 *
 * @throws MsgpackError for an array, map or extension
 */
export function scalarText(value: MsgpackValue, what: string): string {
  if (typeof value === 'object' && value !== null && !Buffer.isBuffer(value))
    throw new MsgpackError(`${what} is not a string or number`);
  return String(value);
}

function shortest(value: bigint): number | bigint {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}
