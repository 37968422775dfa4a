/** Decides when a certificate is due for renewal. Pure. */
import type { X509Certificate } from 'node:crypto';

/** Renewal starts after this share of the lifetime plus jitter, which leaves up to a third for retries. */
const renewAfterShare = 2 / 3;
/** The maximum jitter as a share of the lifetime, so that members created together do not all renew at once. */
const spreadShare = 1 / 12;
/**
 * When only this share of the lifetime is left, renewal has been failing for a long time, and an operator must be
 * alerted.
 */
const alarmShare = 1 / 6;

type Validity = Pick<X509Certificate, 'validFrom' | 'validTo'>;

/** `spread` is the member's jitter, from 0 to 1. */
export function renewAtMs({ validFrom, validTo }: Validity, spread: number): number {
  const [fromMs, toMs] = [Date.parse(validFrom), Date.parse(validTo)];
  return fromMs + (toMs - fromMs) * (renewAfterShare + spreadShare * spread);
}

export function alarmAtMs({ validFrom, validTo }: Validity): number {
  const [fromMs, toMs] = [Date.parse(validFrom), Date.parse(validTo)];
  return toMs - (toMs - fromMs) * alarmShare;
}

export function isValidAt({ validFrom, validTo }: Validity, nowMs: number): boolean {
  return Date.parse(validFrom) <= nowMs && nowMs <= Date.parse(validTo);
}
