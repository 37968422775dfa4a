/**
 * The state of a key from one revision on. A deletion is a tombstone: a version with `version` 0 and no bytes. Versions
 * are numerous, and each additional field costs 8 bytes in every one.
 */
import type { KeyValue } from './types.ts';
import { emptySlab, keepableBytesOf, keepView, noBytes, type Slab } from './value-memory.ts';

export class Version implements KeyValue {
  readonly key: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly leaseId: bigint | undefined;
  // --- changed by value-memory.ts only ---
  slab: Slab = emptySlab;
  offset = 0;
  length = 0;
  /** Whether the value counts towards its slab's `live` bytes. */
  held = false;
  /**
   * The cached array that `value` returns. It is dropped when the value is moved or spilled, when the version becomes
   * the third-newest of its key, and soon after a read from the file.
   */
  view: Uint8Array | undefined = undefined;
  // --- changed by state-hash.ts only: this version's contribution to the state hash ---
  hashA = 0;
  hashB = 0;

  constructor(
    key: string,
    createRevision: number,
    modRevision: number,
    version: number,
    leaseId: bigint | undefined = undefined,
  ) {
    this.key = key;
    this.createRevision = createRevision;
    this.modRevision = modRevision;
    this.version = version;
    this.leaseId = leaseId;
  }

  get value(): Uint8Array {
    if (this.view) return this.view;
    if (this.length === 0) return noBytes;
    const value = keepableBytesOf(this);
    this.view = value;
    if (!this.slab.memory) keepView(this, value);
    return value;
  }
}

export function isTombstone(version: KeyValue): boolean {
  return version.version === 0;
}
