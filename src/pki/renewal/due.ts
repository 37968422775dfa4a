/** When a certificate is to be renewed. Pure. */
import type { X509Certificate } from 'node:crypto';

/** Of its life: a third is left for whatever goes wrong. */
const renewAfterShare = 2 / 3;
/** Members that were made together do not all come at once. */
const spreadShare = 1 / 12;
/** When this much of its life is left, renewing must have failed for long, and somebody has to look. */
const alarmShare = 1 / 6;

type Validity = Pick<X509Certificate, 'validFrom' | 'validTo'>;

/** `spread`: from 0 to 1, for each member its own. */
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
