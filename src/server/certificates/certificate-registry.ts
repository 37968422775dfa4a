/**
 * Stores the members' certificate reports, the progress of a CA rotation and the last request to renew all
 * certificates. They are in the replicated state, under keys that API clients cannot write.
 */
import type { X509Certificate } from 'node:crypto';
import { isFromFuture } from '../../lib/clock.ts';
import { commonName } from '../../lib/tls/certificate-problem.ts';
import { parseCertificates } from '../../lib/tls/pem.ts';
import { prefixEnd, type Store, type WriteOptions } from '../../store/types.ts';
import type { AuthorityChange } from './authority-change.ts';

const prefix = '/registry/trimast/certificates/';
const changeKey = '/registry/trimast/authority';
const renewalKey = '/registry/trimast/renew-certificates';

export type MemberKind = 'master' | 'node' | 'load-balancer' | 'administrator';

export interface CertificateRecord {
  /** The certificate's common name. */
  readonly name: string;
  readonly kind: MemberKind;
  readonly beginsMs: number;
  readonly endsMs: number;
  /** The name of the issuing CA. */
  readonly issuer: string;
  /** The fingerprint of the issuing CA, or empty if this master does not know that CA. */
  readonly signedBy: string;
  /** The fingerprints of the CAs that the member trusts. */
  readonly trusted: readonly string[];
  readonly reportedMs: number;
}

/**
 * A load balancer that has not reported for this long counts as gone. Masters and nodes have their own membership
 * records.
 */
export const balancerForgottenMs = 3 * 3_600_000;
/** A load balancer's report is stored again after this long, even if it is unchanged. */
const refreshMs = 3_600_000;

const kinds: Readonly<Record<string, MemberKind>> = {
  'trimast:masters': 'master',
  'system:nodes': 'node',
  'trimast:load-balancers': 'load-balancer',
  'system:masters': 'administrator',
};

/**
 * Returns the kind that the certificate's organizations indicate, or undefined if they indicate neither a member nor an
 * administrator.
 */
export function kindOf(certificate: X509Certificate): MemberKind | undefined {
  const { O = [] } = certificate.toLegacyObject().subject as { O?: string | string[] };
  const [found] = Object.keys(kinds).filter((organization) => [O].flat().includes(organization));
  return found === undefined ? undefined : kinds[found];
}

/** `trusted` holds the fingerprints that the member reports. `ca` is the PEM of the CAs that this master knows. */
export function recordOf(
  certificate: X509Certificate,
  kind: MemberKind,
  trusted: readonly string[],
  ca: Buffer | string,
  nowMs: number,
): CertificateRecord {
  const signer = parseCertificates(ca).find((one) => certificate.checkIssued(one) && certificate.verify(one.publicKey));
  return {
    name: commonName(certificate.subject),
    kind,
    beginsMs: Date.parse(certificate.validFrom),
    endsMs: Date.parse(certificate.validTo),
    issuer: commonName(certificate.issuer),
    signedBy: signer?.fingerprint256 ?? '',
    trusted,
    reportedMs: nowMs,
  };
}

export class CertificateRegistry {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  list(): CertificateRecord[] {
    return this.#store
      .range({ key: prefix, end: prefixEnd(prefix) })
      .items.map(({ value }) => JSON.parse(Buffer.from(value).toString('utf8')) as CertificateRecord);
  }

  /**
   * Stores the record. The write is skipped if only `reportedMs` has changed, unless a load balancer's stored report is
   * older than `refreshMs`.
   */
  async save(record: CertificateRecord): Promise<void> {
    const key = prefix + record.name;
    const known = this.#store.get(key);
    if (known) {
      const { reportedMs, ...before } = JSON.parse(Buffer.from(known.value).toString('utf8')) as CertificateRecord;
      const { reportedMs: nowMs, ...now } = record;
      const stale = record.kind === 'load-balancer' && Math.abs(nowMs - reportedMs) > refreshMs;
      if (JSON.stringify(before) === JSON.stringify(now) && !stale) return;
    }
    await this.#store.transact({ compare: [], success: [{ type: 'put', key, value: encode(record) }] });
  }

  async forget(name: string): Promise<void> {
    await this.#store.transact({ compare: [], success: [{ type: 'delete', key: prefix + name }] });
  }

  /**
   * Certificates issued before this time must be renewed, regardless of their expiry. 0 if no renewal was requested.
   */
  get renewBeforeMs(): number {
    const found = this.#store.get(renewalKey);
    const orderedMs = found ? Number(Buffer.from(found.value).toString('latin1')) : 0;
    // Ignores a renewal request that is dated in the future, because no new certificate could satisfy it.
    return isFromFuture(orderedMs, Date.now()) ? 0 : orderedMs;
  }

  async renewAll(nowMs: number): Promise<void> {
    await this.#store.transact({
      compare: [],
      success: [{ type: 'put', key: renewalKey, value: Buffer.from(String(nowMs)) }],
    });
  }

  /** The CA rotation according to this replica, which may be stale. */
  get change(): AuthorityChange | undefined {
    const found = this.#store.get(changeKey);
    return found && (JSON.parse(Buffer.from(found.value).toString('utf8')) as AuthorityChange);
  }

  /** Resolves when this replica has applied every acknowledged write. */
  async catchUp(): Promise<void> {
    await this.#store.linearizable();
  }

  /** Returns the CA rotation with a linearizable read. */
  async latestChange(): Promise<AuthorityChange | undefined> {
    await this.#store.linearizable();
    return this.change;
  }

  /** Returns false if the rotation was modified since `before` was read. */
  async saveChange(
    before: AuthorityChange | undefined,
    change: AuthorityChange,
    options: WriteOptions = {},
  ): Promise<boolean> {
    const known = this.#store.get(changeKey);
    if (JSON.stringify(this.change) !== JSON.stringify(before)) return false;
    const { succeeded } = await this.#store.transact(
      {
        compare: [{ key: changeKey, target: 'modRevision', operator: '=', operand: known?.modRevision ?? 0 }],
        success: [{ type: 'put', key: changeKey, value: encode(change) }],
      },
      options,
    );
    return succeeded;
  }
}

function encode(value: object): Buffer {
  return Buffer.from(JSON.stringify(value));
}
