/**
 * When a certificate's identity was first issued, which is what a revocation is compared with. The validity cannot say
 * so: it is backdated, counts in seconds, and moves with every renewal. So the serial number does:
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
/** What released versions wrote. */
const released = /^[4-7][0-9a-f]{31}$/i;

/** Clocks of machines differ: a certificate is valid from a little before it was made. */
const mostBackdateMs = 5 * 60_000;
/** Of its life, for certificates that live for minutes. */
const backdateShare = 1 / 10;

export function backdateMs(lifeMs: number): number {
  return Math.min(mostBackdateMs, lifeMs * backdateShare);
}

/** When a certificate with this validity was made. */
export function madeAtMs(beginsMs: number, endsMs: number): number {
  return beginsMs + Math.min(mostBackdateMs, ((endsMs - beginsMs) * backdateShare) / (1 + backdateShare));
}

/** Hexadecimal. */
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

/** For a certificate that another program signed, the earliest possible time. */
export function issuedAtMs({ serialNumber, validFrom, validTo }: DatedCertificate): number {
  const time = withTime.exec(serialNumber)?.[1];
  if (time !== undefined) return Number.parseInt(time, 16);
  const beginsMs = Date.parse(validFrom);
  return released.test(serialNumber) ? madeAtMs(beginsMs, Date.parse(validTo)) : beginsMs;
}
