/**
 * Allocates member IDs for masters. An ID is never reused, because a removed member may come back with its old data.
 */
import { ApiError } from '../../api/status.ts';
import type { Store } from '../../store/types.ts';

const key = '/registry/trimast/last-member-id';
const attempts = 20;
/** IDs at or above this value were chosen at random, for members added through the etcd API. */
const randomFrom = 2 ** 32;

export async function nextMemberId(store: Store, taken: () => readonly number[]): Promise<number> {
  for (let attempt = 0; attempt < attempts; attempt++) {
    await store.linearizable();
    const item = store.get(key);
    const last = item ? Number(Buffer.from(item.value).toString('utf8')) : 0;
    const next = Math.max(last, ...taken().filter((id) => id < randomFrom)) + 1;
    const { succeeded } = await store.transact({
      compare: [{ key, target: 'modRevision', operator: '=', operand: item?.modRevision ?? 0 }],
      success: [{ type: 'put', key, value: Buffer.from(String(next)) }],
    });
    if (succeeded) return next;
  }
  throw new ApiError('ServerTimeout', 'too many masters are joining at the same time: try again');
}
