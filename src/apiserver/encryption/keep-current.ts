/**
 * The leader's re-encryption loop. It rewrites values that are in plaintext or under an old key, purges their old
 * versions (old-forms.ts), and drops unused data keys. A new leader starts over and finds the remaining work.
 */
import type { LeaderContext } from '../../client/types.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { Logger } from '../../lib/logger.ts';
import { dataKeysKey } from './data-keys.ts';
import type { KeyRing } from './key-ring.ts';
import { type CompactableStore, forgetOldForms, isNoted } from './old-forms.ts';
import { type RewriteOptions, rewriteStale } from './rewrite.ts';

export interface KeepCurrentOptions extends Omit<RewriteOptions, 'fenceTerm' | 'signal'> {
  readonly raw: CompactableStore;
  readonly ring: KeyRing;
  /** Describes the current rules, as {@link describeRules} does. */
  readonly rules: () => string;
  readonly mayWrite: () => boolean;
  readonly logger: Logger;
  /** Registers a listener that is called when the configuration file or a key file has changed. */
  readonly onChange: (listener: () => void) => void;
}

/** The interval between full scans when idle. `busyMs` applies while work remains, and `failedMs` after an error. */
const idleMs = 10 * 60_000;
const busyMs = 2_000;
const failedMs = 30_000;

/** Records that a scan found no stale value while `key` was the active key. */
interface Clean {
  readonly key: string | undefined;
}

export async function keepCurrent(context: LeaderContext, options: KeepCurrentOptions): Promise<void> {
  const { raw, kinds, ring, clock, logger, mayWrite, onChange } = options;
  const { term: fenceTerm, signal } = context;
  let clean: Clean | undefined;
  let hasRewritten = false;
  let changed = new AbortController();
  const look = () => {
    clean = undefined;
    changed.abort();
  };
  onChange(look);
  const watch = raw.watch({ key: dataKeysKey }, { onEvents: look, onClose: () => undefined });
  signal.addEventListener('abort', () => watch.cancel(), { once: true });

  const pass = async (): Promise<Clean | undefined> => {
    if (ring.record) await ring.keepWrapped(fenceTerm);
    const now = { key: ring.record?.active };
    const { written, failures } = await rewriteStale({ ...options, fenceTerm, signal });
    if (written > 0) {
      hasRewritten = true;
      logger.info({ written, dataKey: ring.record?.active }, 're-encrypted stored objects');
    }
    for (const [key, reason] of failures) logger.warn({ key, reason }, 'could not re-encrypt an object');
    return written === 0 && failures.size === 0 ? now : undefined;
  };

  while (!signal.aborted) {
    changed = new AbortController();
    let waits = true;
    let failed = false;
    try {
      if (mayWrite()) {
        clean ??= await pass();
        const others = (ring.record?.keys.length ?? 0) > 1;
        const rules = options.rules();
        if (clean && (hasRewritten || others || !isNoted(raw, rules))) {
          const { key } = clean;
          await forgetOldForms({ raw, kinds, rules, fenceTerm });
          hasRewritten = false;
          if (others && key !== undefined) {
            await ring.dropOthers(key, fenceTerm);
            logger.info({ dataKey: key }, 'dropped the old data keys, which are no longer needed');
          }
        }
        waits = !clean;
      }
    } catch (error) {
      failed = true;
      if (!signal.aborted)
        logger.warn({ err: error }, 'could not update the data keys or re-encrypt stored objects; retrying');
    }
    await sleep(failed ? failedMs : waits ? busyMs : idleMs, {
      clock,
      signal: AbortSignal.any([signal, changed.signal]),
    });
    if (!waits) clean = undefined;
  }
}
