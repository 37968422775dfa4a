/**
 * The data keys record in the replicated state (JSON):
 *
 *   { "format": 1, "active": "ID",
 *     "keys": [{ "id": "ID", "madeAt": "TIME", "sealed": { "WRAPPING KEY'S ID": "BASE64" } }],
 *     "files": { "WRAPPING KEY'S ID": "PATH" }, "firstUsedAt": { "WRAPPING KEY'S ID": "TIME" },
 *     "retired": ["WRAPPING KEY'S ID"], "tracksExports": true }
 *
 * The active key encrypts, and the others are kept until no value needs them. plan-rotation.ts chooses the wrapping
 * keys. A wrapped key is a 12-byte nonce, the 32-byte key and a 16-byte tag (AES-256-GCM, bound to the id). `files`
 * helps a user find the wrapping key when restoring a backup. Pure except for random bytes.
 */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import type { WrappingKey } from './wrapping-keys.ts';

export const dataKeysKey = '/registry/trimast/encryption/data-keys';

export interface DataKeyEntry {
  readonly id: string;
  readonly madeAt: string;
  readonly sealed: Readonly<Record<string, string>>;
}

export interface DataKeysRecord {
  readonly format: 1;
  readonly active: string;
  readonly keys: readonly DataKeyEntry[];
  readonly files: Readonly<Record<string, string>>;
  /**
   * When each wrapping key first wrapped a data key. The wrapping keys of the cluster's first record have no entry.
   * Earlier versions neither write nor preserve this field and `retired`.
   */
  readonly firstUsedAt?: Readonly<Record<string, string>> | undefined;
  /**
   * The wrapping keys that a rotation left out. They are not used for wrapping again, unless they are put first in
   * their key file.
   */
  readonly retired?: readonly string[] | undefined;
  /** True if this record was created by a version that records key exports. Earlier versions may drop the field. */
  readonly tracksExports?: boolean | undefined;
}

const keyBytes = 32;
const nonceBytes = 12;
const tagBytes = 16;

/**
 * Returns the record with a new active key, wrapped by `sealing`. The record's other wrapping keys are marked as
 * retired.
 */
export function withNewKey(
  record: DataKeysRecord | undefined,
  sealing: readonly WrappingKey[],
  nowMs: number,
): DataKeysRecord {
  const id = randomBytes(4).toString('hex');
  const entry = { id, madeAt: new Date(nowMs).toISOString(), sealed: sealFor(sealing, id, randomBytes(keyBytes)) };
  const keys = [...(record?.keys ?? []), entry];
  const used = new Set([...Object.keys(record?.files ?? {}), ...(record?.retired ?? [])]);
  const retired = [...used].filter((known) => !(known in entry.sealed));
  return {
    ...(record ?? { tracksExports: true }),
    format: 1,
    active: id,
    keys,
    files: withFiles(record, sealing),
    retired,
  };
}

export function withoutRetired(record: DataKeysRecord | undefined, sealing: readonly WrappingKey[]): WrappingKey[] {
  return sealing.filter(({ id }, index) => index === 0 || !record?.retired?.includes(id));
}

/**
 * Returns `next` with a first-use time for each wrapping key that is not in `before`. The keys of the very first record
 * (`before` is undefined) get no time.
 */
export function withFirstUse(before: DataKeysRecord | undefined, next: DataKeysRecord, nowMs: number): DataKeysRecord {
  const added = before ? Object.keys(next.files).filter((id) => !(id in before.files)) : [];
  if (added.length === 0) return next;
  const times = Object.fromEntries(added.map((id) => [id, new Date(nowMs).toISOString()]));
  return { ...next, firstUsedAt: { ...next.firstUsedAt, ...times } };
}

/**
 * Returns the record with every data key additionally wrapped by each non-retired key of `wanted`, or undefined if no
 * wrapping is missing.
 *
 * @throws Error if a data key cannot be unwrapped
 */
export function withWrappings(
  record: DataKeysRecord,
  wanted: readonly WrappingKey[],
  opening: readonly WrappingKey[],
): DataKeysRecord | undefined {
  const sealing = withoutRetired(record, wanted);
  if (record.keys.every(({ sealed }) => sealing.every(({ id }) => sealed[id] !== undefined))) return undefined;
  const keys = record.keys.map((entry) => {
    const missing = sealing.filter(({ id }) => entry.sealed[id] === undefined);
    if (missing.length === 0) return entry;
    return { ...entry, sealed: { ...entry.sealed, ...sealFor(missing, entry.id, openDataKey(entry, opening)) } };
  });
  return { ...record, keys, files: withFiles(record, sealing) };
}

function withFiles(record: DataKeysRecord | undefined, sealing: readonly WrappingKey[]): DataKeysRecord['files'] {
  return { ...record?.files, ...Object.fromEntries(sealing.map(({ id, file }) => [id, file])) };
}

export function encodeDataKeys(record: DataKeysRecord): Uint8Array {
  return Buffer.from(JSON.stringify(record));
}

/** @throws Error if the record has a newer format than this version knows */
export function decodeDataKeys(value: Uint8Array): DataKeysRecord {
  const record = JSON.parse(Buffer.from(value).toString('utf8')) as DataKeysRecord;
  if (record.format !== 1)
    throw new Error(
      `the stored data keys have format ${record.format}, but this version of Trimast reads only format 1: use a newer version`,
    );
  return record;
}

/** @throws Error that names the wrapping keys that could unwrap the data key */
export function openDataKey({ id, sealed }: DataKeyEntry, opening: readonly WrappingKey[]): Buffer {
  const fitting = opening.find((key) => sealed[key.id] !== undefined);
  if (!fitting)
    throw new Error(
      `data key ${id} was wrapped with keys that this master does not have (${Object.keys(sealed).join(', ')}); this master has ${opening.map((key) => key.id).join(', ')}`,
    );
  const bytes = Buffer.from(sealed[fitting.id]!, 'base64');
  const decipher = createDecipheriv('aes-256-gcm', fitting.key, bytes.subarray(0, nonceBytes));
  decipher.setAAD(Buffer.from(id));
  decipher.setAuthTag(bytes.subarray(-tagBytes));
  return Buffer.concat([decipher.update(bytes.subarray(nonceBytes, -tagBytes)), decipher.final()]);
}

function sealFor(sealing: readonly WrappingKey[], id: string, key: Uint8Array): Record<string, string> {
  const sealed: Record<string, string> = {};
  for (const wrapping of sealing) {
    const nonce = randomBytes(nonceBytes);
    const cipher = createCipheriv('aes-256-gcm', wrapping.key, nonce);
    cipher.setAAD(Buffer.from(id));
    const content = Buffer.concat([cipher.update(key), cipher.final()]);
    sealed[wrapping.id] = Buffer.concat([nonce, content, cipher.getAuthTag()]).toString('base64');
  }
  return sealed;
}
