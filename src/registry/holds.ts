/** Holds protect a blob during a push, until a manifest references it (`holdings.ts`). Pure. */
import type { ImageBlob, ImageBlobHold } from '../api/image-registry/types.ts';

/** The maximum time allowed between pushing a layer and pushing its manifest. */
export const holdMs = 3_600_000;

/** Returns the holds that have not expired. */
export function liveHolds({ holds = [] }: ImageBlob['spec'], nowMs: number, lifeMs = holdMs): ImageBlobHold[] {
  return holds.filter(({ since }) => nowMs - Date.parse(since) < lifeMs);
}
