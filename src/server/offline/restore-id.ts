/** Distinguishes a cluster that was restored from a state backup from the original, which may still be running. */
import { randomBytes } from 'node:crypto';
import { encodeCommand } from '../../store/command-codec.ts';
import type { OfflineState } from './state-folder.ts';

/** The value is eight hexadecimal digits. A cluster that was never restored lacks the key. */
export const restoreIdKey = '/trimast/restore-id';

export function markRestored({ machine, index, term }: OfflineState): void {
  const put = { type: 'put' as const, key: restoreIdKey, value: Buffer.from(randomBytes(4).toString('hex')) };
  const command = encodeCommand({ type: 'transaction', transaction: { compare: [], success: [put] } });
  machine.apply({ index, term, command });
  machine.applied(index);
}
