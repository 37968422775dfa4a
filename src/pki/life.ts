/** Certificate lifetimes. */

/** The lifetime of a leaf certificate whose request specifies none. */
export const certificateDays = 365;
/** The minimum lifetime. A shorter one would leave no time for renewal. */
export const shortestLifeMs = 60_000;

export { backdateMs, madeAtMs } from '../lib/tls/issued-at.ts';
