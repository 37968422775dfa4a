/**
 * Chooses the wrapping keys of a new data key. Anyone who holds a key that ever wrapped a data key can read every
 * backup that uses that data key, so an old wrapping key should not wrap the new data key. However, the file's old keys
 * that are not retired stay in use until every master is known to list the replacement first.
 */
import { type DataKeysRecord, withoutRetired } from './data-keys.ts';
import type { WrappingKey } from './wrapping-keys.ts';

export interface OtherMaster {
  readonly name: string;
  /**
   * The IDs of the master's wrapping keys, in file order. Undefined if the master is unreachable or too old to report
   * them.
   */
  readonly keyIds: readonly string[] | undefined;
}

export interface Rotation {
  readonly wrapping: readonly WrappingKey[];
  /** Explains why keys other than the first are still used. */
  readonly warning?: string;
}

/**
 * `sealing` lists the wrapping keys in this master's key file, the current one first.
 *
 * @throws Error if another master could not unwrap the new data key
 */
export function planRotation(
  record: DataKeysRecord | undefined,
  sealing: readonly WrappingKey[],
  others: readonly OtherMaster[],
): Rotation {
  const first = sealing[0]!;
  const lagging = others.filter(({ keyIds }) => keyIds?.[0] !== first.id);
  if (lagging.length === 0) return { wrapping: [first] };
  const wrapping = withoutRetired(record, sealing);
  const lockedOut = lagging.find(({ keyIds }) => keyIds && !wrapping.some(({ id }) => keyIds.includes(id)));
  if (lockedOut)
    throw new Error(
      `the data key was not rotated: master ${lockedOut.name} would be unable to read Secrets, because it has ` +
        `none of the keys in use in ${first.file}. Put the same keys on every master, the new one first`,
    );
  if (wrapping.length === 1) return { wrapping };
  const reasons = lagging.map(({ name, keyIds }) =>
    keyIds
      ? `master ${name} does not list the new key first in its key file`
      : `master ${name} does not respond or needs an upgrade`,
  );
  const warning = `an older key can still decrypt new backups, because ${reasons.join(', and ')}. Fix that, and rotate again`;
  return { wrapping, warning };
}

/** Returns a warning if the active data key is still wrapped with a key other than the current one, `firstId`. */
export function olderKeyWarning(record: DataKeysRecord, firstId: string): string | undefined {
  const active = record.keys.find(({ id }) => id === record.active);
  const others = Object.keys(active?.sealed ?? {}).filter((id) => id !== firstId);
  if (others.length === 0) return undefined;
  return `new backups can also be decrypted with keys other than the current one (${others.join(', ')}). To prevent that, run "trimast encryption rotate"`;
}
