/**
 * The time at which a certificate's identity was first issued, which revocations are compared with. The validity period
 * is unsuitable: it is backdated, has second precision, and moves with every renewal. The serial number stores the time
 * instead:
 *
 *   4 bytes   "TRI1"
 *   6 bytes   milliseconds since 1970, copied by renewals
 *   10 bytes  random
 */
import { randomBytes } from 'node:crypto';

const marker = '54524931';
const timeDigits = 12;
const randomLength = 10;
const withTime = new RegExp(`^${marker}([0-9a-f]{${timeDigits}})[0-9a-f]{${2 * randomLength}}$`, 'i');
/** Matches the serial numbers of earlier releases, which contain no time. */
const released = /^[4-7][0-9a-f]{31}$/i;

/** Certificates are backdated by up to this much to tolerate clock skew. */
const mostBackdateMs = 5 * 60_000;
/** Short-lived certificates are backdated by only this fraction of their lifetime. */
const backdateShare = 1 / 10;

export function backdateMs(lifeMs: number): number {
  return Math.min(mostBackdateMs, lifeMs * backdateShare);
}

/** Returns the creation time of a certificate with this validity period, by undoing the backdating. */
export function madeAtMs(beginsMs: number, endsMs: number): number {
  return beginsMs + Math.min(mostBackdateMs, ((endsMs - beginsMs) * backdateShare) / (1 + backdateShare));
}

/** Returns a hexadecimal serial number that records `issuedMs`. */
export function serialIssuedAt(issuedMs: number): string {
  return (
    marker + Math.floor(issuedMs).toString(16).padStart(timeDigits, '0') + randomBytes(randomLength).toString('hex')
  );
}

export interface DatedCertificate {
  readonly serialNumber: string;
  readonly validFrom: string;
  readonly validTo: string;
}

/**
 * Returns the issue time from the serial number. A certificate from an earlier release gets its creation time instead,
 * and one signed by another program usually gets the start of its validity period.
 */
export function issuedAtMs({ serialNumber, validFrom, validTo }: DatedCertificate): number {
  const time = withTime.exec(serialNumber)?.[1];
  if (time !== undefined) return Number.parseInt(time, 16);
  const beginsMs = Date.parse(validFrom);
  return released.test(serialNumber) ? madeAtMs(beginsMs, Date.parse(validTo)) : beginsMs;
}
