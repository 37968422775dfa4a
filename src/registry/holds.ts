/** Holds protect a blob during a push, until a manifest references it (`holdings.ts`). Pure. */
import type { ImageBlob, ImageBlobHold } from '../api/image-registry/types.ts';

/** How long a hold protects a blob. If the manifest is pushed later than this, the blob may have been removed. */
export const holdMs = 3_600_000;

/** Returns the holds that have not expired. */
export function liveHolds({ holds = [] }: ImageBlob['spec'], nowMs: number, lifeMs = holdMs): ImageBlobHold[] {
  return holds.filter(({ since }) => nowMs - Date.parse(since) < lifeMs);
}
