/**
 * The data keys in a state from another cluster are wrapped with that cluster's key. This file rewraps them with the
 * key of the masters that will start from the state, so that they can decrypt its values.
 */
import { readFileSync } from 'node:fs';
import {
  type DataKeysRecord,
  dataKeysKey,
  decodeDataKeys,
  encodeDataKeys,
  openDataKey,
  withWrappings,
} from '../../apiserver/encryption/data-keys.ts';
import {
  readWrappingKeys,
  type WrappingKey,
  type WrappingKeyFiles,
  wrappingKeysOf,
} from '../../apiserver/encryption/wrapping-keys.ts';
import { encodeCommand } from '../../store/command-codec.ts';
import type { OfflineState } from './state-folder.ts';

export class MissingKeyError extends Error {
  override readonly name = 'MissingKeyError';
}

/**
 * Rewraps the data keys for `masters`, the key files of the new masters. The old key is searched for in `candidates`,
 * then in the files that the state names; missing files are skipped. Returns the file that held it, or undefined if the
 * masters' own keys sufficed or the state has no data keys.
 * @throws MissingKeyError that says what is missing
 */
export function adoptDataKeys(
  state: OfflineState,
  masters: WrappingKeyFiles,
  candidates: readonly string[],
): string | undefined {
  const record = recordIn(state);
  if (!record) return undefined;
  const { sealing, opening } = readWrappingKeys(masters);
  const own = [masters.keyFile, masters.serviceAccountKeyFile].filter((file) => file !== undefined);
  const found = findDataKeys(record, opening, candidates, own);
  const wrapped = withWrappings(record, sealing, found === undefined ? opening : keysIn(found));
  if (!wrapped) return found;
  const { machine, index, term } = state;
  const put = { type: 'put' as const, key: dataKeysKey, value: encodeDataKeys(wrapped) };
  const transaction = { compare: [], success: [put] };
  machine.apply({ index, term, command: encodeCommand({ type: 'transaction', transaction }) });
  machine.applied(index);
  return found;
}

/**
 * Checks that the data keys can be unwrapped, before the masters have any files. Changes nothing. `known` holds the
 * contents of the key files that they will have.
 * @throws MissingKeyError that says what is missing
 */
export function requireDataKeys(state: OfflineState, known: readonly string[], candidates: readonly string[]): void {
  const record = recordIn(state);
  if (record)
    findDataKeys(
      record,
      known.flatMap((text) => wrappingKeysOf(text, 'key')),
      candidates,
      [],
    );
}

function recordIn({ machine }: OfflineState): DataKeysRecord | undefined {
  const item = machine.state.get(dataKeysKey);
  return item && decodeDataKeys(item.value);
}

/**
 * Returns the file whose key unwraps all data keys, or undefined if `opening` suffices. `own` names the files of
 * `opening`, for the error.
 */
function findDataKeys(
  record: DataKeysRecord,
  opening: readonly WrappingKey[],
  candidates: readonly string[],
  own: readonly string[],
): string | undefined {
  if (opensAll(record, opening)) return undefined;
  // The paths recorded in the state come last, because on another host they may hold an unrelated key.
  const places = [...candidates, ...Object.values(record.files)];
  const found = places.find((file) => opensAll(record, keysIn(file)));
  if (found === undefined) throw new MissingKeyError(whatIsMissing(record, [...own, ...places]));
  return found;
}

function opensAll({ keys }: DataKeysRecord, opening: readonly WrappingKey[]): boolean {
  try {
    for (const entry of keys) openDataKey(entry, opening);
    return true;
  } catch {
    return false;
  }
}

/** Returns no keys for a missing or invalid file. */
function keysIn(file: string): readonly WrappingKey[] {
  try {
    return wrappingKeysOf(readFileSync(file, 'utf8'), file);
  } catch {
    return [];
  }
}

function whatIsMissing(record: DataKeysRecord, looked: readonly string[]): string {
  return (
    'its Secrets are encrypted, and the key for them is missing: it is the service-account.key of the cluster that was backed up ' +
    `(or the file that its "encryption.keyFile" names). Give the file from "trimast backup keys" with --keys FILE, or the key alone with --key FILE. Searched ${[...new Set(looked)].join(', ')}` +
    ` for key ${[...new Set(record.keys.flatMap(({ sealed }) => Object.keys(sealed)))].join(' or ')}`
  );
}

/** The IDs of the wrapping keys in a master's files. @throws Error if a file cannot be used */
export function wrappingKeyIdsOf(masters: WrappingKeyFiles): string[] {
  return readWrappingKeys(masters).opening.map(({ id }) => id);
}
