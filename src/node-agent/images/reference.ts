/** @deprecated A released import path. Use src/lib/image-reference.ts. */
export { isLatest, normalizeReference } from '../../lib/image-reference.ts';
