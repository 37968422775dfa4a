/** How long certificates live. */

/** Default life of everything but authorities. */
export const certificateDays = 365;
/** A shorter life leaves no time to renew it. */
export const shortestLifeMs = 60_000;

export { backdateMs, madeAtMs } from '../lib/tls/issued-at.ts';
