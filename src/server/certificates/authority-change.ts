/**
 * The steps of an online CA rotation. The rotation advances only after every member that is not skipped has completed
 * the current step:
 *
 * - `trust`: members trust both CAs, and the old one signs.
 * - `issue`: the new CA signs, and every member gets a new certificate.
 * - `drop`: members stop trusting the old CA.
 * - `done`
 *
 * The functions are pure: they compute the instructions and the members that have not followed them yet.
 */
import type { CertificateRecord } from './certificate-registry.ts';

export type ChangeStep = 'trust' | 'issue' | 'drop' | 'done';

export interface Authority {
  /** The CA certificate and its chain up to the root, in PEM format. */
  readonly next: string;
  /** The fingerprint of the signing CA certificate. */
  readonly signer: string;
  /** The fingerprints of all certificates in `next`. */
  readonly fingerprints: readonly string[];
}

/** A new CA and the CA that it replaces. */
export interface Succession extends Authority {
  /** The fingerprints of the certificates that the `drop` step removes. */
  readonly previous: readonly string[];
}

export interface AuthorityChange extends Succession {
  readonly step: ChangeStep;
  readonly sinceMs: number;
  /** The front proxy CA, which is rotated in the same steps. If absent, it is not rotated. */
  readonly frontProxy?: Succession;
  /** Members that the rotation does not wait for. */
  readonly without: readonly string[];
  /** Whether the `drop` step waits for an administrator's confirmation. */
  readonly keepOld: boolean;
}

const following: Readonly<Record<ChangeStep, ChangeStep>> = {
  trust: 'issue',
  issue: 'drop',
  drop: 'done',
  done: 'done',
};

/** Returns the instructions for a member whose certificate was signed by `signedBy`. */
export function instructionsOf(change: AuthorityChange | undefined, signedBy: string | undefined) {
  if (!change) return { trust: '', drop: [], renew: false };
  const dropping = change.step === 'drop' || change.step === 'done';
  return {
    trust: change.next,
    drop: dropping ? change.previous : [],
    renew: change.step !== 'trust' && signedBy !== change.signer,
  };
}

/** Whether a member has completed the current step. */
export function hasTaken(
  change: AuthorityChange,
  { trusted, signedBy }: Pick<CertificateRecord, 'trusted' | 'signedBy'>,
) {
  const trustsNext = change.fingerprints.every((one) => trusted.includes(one));
  if (change.step === 'trust') return trustsNext;
  if (change.step === 'issue') return trustsNext && signedBy === change.signer;
  return !change.previous.some((one) => trusted.includes(one));
}

/** Returns the members in `expected` that the current step is still waiting for. */
export function waitingFor(
  change: AuthorityChange,
  expected: readonly string[],
  records: ReadonlyMap<string, CertificateRecord>,
): string[] {
  return expected.filter((name) => {
    const record = records.get(name);
    return !change.without.includes(name) && !(record && hasTaken(change, record));
  });
}

/**
 * Returns the rotation's next state, or the same state while `keepOld` pauses it. Call it once all members have
 * completed the current step.
 */
export function nextStep(change: AuthorityChange, nowMs: number): AuthorityChange {
  if (change.step === 'issue' && change.keepOld) return change;
  return { ...change, step: following[change.step], sinceMs: nowMs };
}

/**
 * Rolls a rotation back by dropping the new CAs as if they were the old ones. Valid only while the new CAs have signed
 * nothing.
 */
export function takeBack(
  change: AuthorityChange,
  old: Authority,
  nowMs: number,
  oldFrontProxy?: Authority,
): AuthorityChange {
  const { frontProxy, ...rest } = change;
  return {
    ...rest,
    ...reversed(change, old),
    ...(frontProxy && oldFrontProxy && { frontProxy: reversed(frontProxy, oldFrontProxy) }),
    ...{ step: 'drop', keepOld: false, sinceMs: nowMs },
  };
}

function reversed({ fingerprints }: Succession, old: Authority): Succession {
  // Both CAs may share a root, which must stay trusted.
  return { ...old, previous: fingerprints.filter((one) => !old.fingerprints.includes(one)) };
}
