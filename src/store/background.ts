/** Scans the whole state in slices, and yields to the event loop between them. */

import { sleep } from '../lib/async/sleep.ts';
import type { State } from './state.ts';
import { StateHash } from './state-hash.ts';
import { type RevisionHash, StoreError, type Verification } from './types.ts';
import { isTombstone, type Version } from './version.ts';

/** The limits of one slice, which takes about a millisecond to hash. */
const sliceVersions = 1_024;
const sliceBytes = 512 * 1024;

/**
 * Hashes the versions that are readable at `compactedRevision` or later and were written up to `revision`.
 *
 * @throws StoreError compacted, future-revision
 */
export async function hashUpTo(state: State, revision: number): Promise<RevisionHash> {
  state.checkReadable(revision);
  const compactRevision = state.compactedRevision;
  const hash = new StateHash();
  const scan = state.scan();
  while (!scan.done) {
    const versions = scan.read(sliceVersions, sliceBytes);
    for (const [i, version] of versions.entries())
      if (isReadable(version, versions[i + 1], compactRevision) && version.modRevision <= revision) hash.add(version);
    await nextTurn(0);
  }
  return { hash: hash.word(), compactRevision, revision };
}

/**
 * Whether the version is a value that was current at `revision`, or was written later. Replicas free the other versions
 * at different times, so those must not be hashed.
 */
function isReadable(version: Version, next: Version | undefined, revision: number): boolean {
  if (version.modRevision > revision) return true;
  return !isTombstone(version) && (next?.key !== version.key || next.modRevision > revision);
}

/**
 * Recomputes the state hash and compares it with the incrementally maintained one.
 *
 * @throws StoreError unavailable if the state is replaced or the caller aborts meanwhile
 */
export async function verify(
  current: () => State,
  options: { readonly signal?: AbortSignal | undefined; readonly pauseMs?: number | undefined },
): Promise<Verification> {
  const state = current();
  const scan = state.scan({ rehash: true });
  let versions = 0;
  for (;;) {
    versions += scan.read(sliceVersions, sliceBytes).length;
    if (scan.done) break;
    await nextTurn(options.pauseMs ?? 0);
    if (options.signal?.aborted || current() !== state)
      throw new StoreError('unavailable', 'the verification was interrupted', {
        cause: options.signal?.reason,
      });
  }
  const leases = new StateHash();
  for (const lease of state.leases.values()) leases.addLease(lease);
  const expected = `${state.versionsHash()}-${state.leasesHash()}`;
  const found = `${scan.recomputedHash()}-${leases.digest()}`;
  return { ok: expected === found, versions, expected, found };
}

export function nextTurn(pauseMs: number): Promise<void> {
  return pauseMs > 0 ? sleep(pauseMs) : new Promise((resolve) => setImmediate(resolve));
}
