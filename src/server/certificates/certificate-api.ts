/**
 * Serves `/trimast/certificates` on the API port and the gRPC port. Current masters, registered nodes and load
 * balancers can renew, each only its own identity (`renewed-identity.ts`). Managing the CA is reserved for
 * administrators.
 */

import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { ApiError } from '../../api/status.ts';
import { identities } from '../../apiserver/types.ts';
import type { Logger } from '../../lib/logger.ts';
import { commonName } from '../../lib/tls/certificate-problem.ts';
import { issuedAtMs } from '../../lib/tls/issued-at.ts';
import { parseCertificates } from '../../lib/tls/pem.ts';
import { madeAtMs } from '../../pki/life.ts';
import { hasKey } from '../../pki/new-key.ts';
import {
  certificatesPath,
  type MemberReport,
  type RenewAnswer,
  type RenewRequest,
  type ReportAnswer,
  renewalPurpose,
} from '../../pki/renewal/messages.ts';
import { requestLike } from '../../pki/renewal/request-like.ts';
import { type AuthorityChange, instructionsOf, takeBack, waitingFor } from './authority-change.ts';
import { type CertificateRecord, type CertificateRegistry, kindOf, recordOf } from './certificate-registry.ts';
import { nextKeyFile, prepareNext, presentAuthority } from './next-authority.ts';
import { type CurrentMembers, renewedIdentity, requireCurrentMaster } from './renewed-identity.ts';
import type { SigningAuthority } from './signing-authority.ts';

/** The interval between member reports during a CA rotation. */
const busyPauseMs = 2_000;
const quietPauseMs = 120_000;

export interface CertificateApiOptions {
  readonly clusterId: string;
  readonly caFile: string;
  /** Undefined if this master cannot sign. */
  readonly signing: SigningAuthority | undefined;
  /** The CA of the client certificates that masters present to aggregated API servers. */
  readonly frontProxy?: SigningAuthority | undefined;
  readonly registry: CertificateRegistry;
  /** The lifetime of issued certificates, in days. */
  readonly days: number;
  readonly expected: () => Promise<readonly string[]>;
  readonly members: CurrentMembers;
  readonly logger: Logger;
}

export interface Question {
  readonly method: string;
  readonly path: string;
  readonly body: unknown;
  /** The connection's verified client certificate, if one was presented. */
  readonly certificate: X509Certificate | undefined;
  readonly groups: readonly string[];
}

/** The response of `GET /trimast/certificates`. */
export interface CertificateOverview {
  readonly nowMs: number;
  readonly authorities: readonly {
    readonly name: string;
    readonly fingerprint: string;
    readonly beginsMs: number;
    readonly endsMs: number;
    readonly signs: boolean;
  }[];
  readonly members: readonly CertificateRecord[];
  /** Members that have not reported their certificate. */
  readonly unknown: readonly string[];
  readonly change?: {
    readonly step: string;
    readonly sinceMs: number;
    readonly waitingFor: readonly string[];
    readonly keepOld: boolean;
  };
}

/** The request body of `POST /trimast/certificates/authority`. */
export type AuthorityOrder =
  /** Without `certificate`, the cluster generates a new CA. */
  | { readonly action: 'replace'; readonly certificate?: string; readonly key?: string; readonly keepOld?: boolean }
  /** Continues a rotation that `keepOld` has paused before its last step. */
  | { readonly action: 'drop' }
  | { readonly action: 'take-back' }
  | { readonly action: 'skip'; readonly names: readonly string[] };

export class CertificateApi {
  readonly #options: CertificateApiOptions;

  constructor(options: CertificateApiOptions) {
    this.#options = options;
  }

  /**
   * Routes a request and returns the response body.
   * @throws ApiError if the request is refused or the route is unknown
   */
  async answer({ method, path, body, certificate, groups }: Question): Promise<object> {
    const administrator = () => {
      if (!groups.includes(identities.mastersGroup))
        throw new ApiError(
          'Forbidden',
          `only administrators (members of the group ${identities.mastersGroup}) may make this request`,
        );
    };
    switch (`${method} ${path.slice(certificatesPath.length)}`) {
      case 'POST /report':
        return this.#report(memberOf(certificate), body as MemberReport);
      case 'POST /renew':
        return this.#renew(memberOf(certificate), body as RenewRequest);
      case 'GET ':
        administrator();
        return this.#overview();
      case 'POST /renew-all':
        administrator();
        await this.#options.registry.renewAll(Date.now());
        return {};
      case 'POST /authority':
        administrator();
        return this.#order(body as AuthorityOrder);
      case 'POST /authority-key':
        if (!certificate || kindOf(certificate) !== 'master')
          throw new ApiError('Forbidden', 'only masters may fetch the CA key');
        await this.#options.registry.catchUp();
        requireCurrentMaster(commonName(certificate.subject), this.#options.members);
        return this.#key(String((body as { authority?: unknown }).authority));
      default:
        throw new ApiError('NotFound', `this master does not serve ${method} ${path}`);
    }
  }

  async #report({ certificate, kind }: Member, { trusted }: MemberReport): Promise<ReportAnswer> {
    if (!Array.isArray(trusted) || trusted.length > 100 || !trusted.every((one) => typeof one === 'string'))
      throw new ApiError('BadRequest', 'the field "trusted" must be a list of at most 100 fingerprints');
    const { registry, caFile, days } = this.#options;
    const change = await registry.latestChange();
    const record = recordOf(certificate, kind, trusted, readFileSync(caFile), Date.now());
    if (kind !== 'administrator') await registry.save(record);
    const busy = change !== undefined && change.step !== 'done';
    const againMs = busy ? busyPauseMs : Math.min(quietPauseMs, (days * 86_400_000) / 20);
    const instructions = instructionsOf(change, record.signedBy);
    // The rotation requests a renewal only if this master already signs with the new CA. Otherwise the member would get
    // another certificate from the old CA.
    const replaced = instructions.renew && this.#options.signing?.certificate.fingerprint256 === change?.signer;
    const asked = madeAtMs(record.beginsMs, record.endsMs) < registry.renewBeforeMs;
    return { ...instructions, renew: replaced || asked, againMs };
  }

  async #renew({ certificate: present, kind }: Member, { publicKey, proof }: RenewRequest): Promise<RenewAnswer> {
    const { days, logger, members, registry } = this.#options;
    const name = commonName(present.subject);
    await registry.catchUp();
    const identity = renewedIdentity(requestLike(present), kind, members);
    if (!hasKey(String(publicKey), renewalPurpose(name), Buffer.from(String(proof), 'base64')))
      throw new ApiError(
        'BadRequest',
        'the member did not prove that it has the private key for the requested certificate',
      );
    const authority = await this.#signing().load();
    const { issueForKey } = await import('../../pki/certificate-authority.ts');
    // Keeps the original issue time, so that a concurrent revocation also covers the renewed certificate.
    const issuedMs = issuedAtMs(present);
    const certificate = await issueForKey(authority, { ...identity, days, issuedMs }, publicKey);
    logger.info({ member: name, until: new X509Certificate(certificate).validTo }, 'a member renewed its certificate');
    return { certificate };
  }

  async #overview(): Promise<CertificateOverview> {
    const { registry, caFile, signing, expected } = this.#options;
    const change = await registry.latestChange();
    const names = await expected();
    const records = new Map(registry.list().map((record) => [record.name, record]));
    const signer = signing?.certificate.fingerprint256;
    return {
      nowMs: Date.now(),
      authorities: parseCertificates(readFileSync(caFile)).map((one) => ({
        name: commonName(one.subject),
        fingerprint: one.fingerprint256,
        beginsMs: Date.parse(one.validFrom),
        endsMs: Date.parse(one.validTo),
        signs: one.fingerprint256 === signer,
      })),
      members: names.flatMap((name) => records.get(name) ?? []),
      unknown: names.filter((name) => !records.has(name)),
      ...(change &&
        change.step !== 'done' && {
          change: {
            step: change.step,
            sinceMs: change.sinceMs,
            keepOld: change.keepOld,
            waitingFor: waitingFor(change, names, records),
          },
        }),
    };
  }

  async #order(order: AuthorityOrder): Promise<object> {
    const { registry, logger } = this.#options;
    const before = await registry.latestChange();
    const change = await this.#ordered(order, before?.step === 'done' ? undefined : before);
    if (!(await registry.saveChange(before, change)))
      throw new ApiError('Conflict', 'the CA rotation was changed concurrently: check "trimast certs", then try again');
    logger.info({ action: order.action, step: change.step }, 'CA rotation updated');
    return {};
  }

  async #ordered(order: AuthorityOrder, running: AuthorityChange | undefined): Promise<AuthorityChange> {
    if (order.action === 'replace') {
      if (running)
        throw new ApiError('Conflict', `a CA rotation is already in progress, in the step "${running.step}"`);
      return this.#begin(order);
    }
    if (!running) throw new ApiError('Conflict', 'no CA rotation is in progress');
    if (order.action === 'skip') return { ...running, without: [...new Set([...running.without, ...order.names])] };
    if (order.action === 'drop') {
      if (running.step !== 'issue')
        throw new ApiError(
          'Conflict',
          `the old CA can be dropped only in the step "issue", but the rotation is in the step "${running.step}"`,
        );
      return { ...running, keepOld: false };
    }
    if (order.action !== 'take-back')
      throw new ApiError('BadRequest', 'this master does not support the requested CA action');
    if (running.step !== 'trust' && !this.#isKeyLost(running))
      throw new ApiError(
        'Conflict',
        'the rotation is past the step "trust", so it cannot be taken back: let it finish, then replace the CA again',
      );
    const { frontProxy } = this.#options;
    const oldFront = frontProxy?.isHere ? await presentAuthority(frontProxy) : undefined;
    return takeBack(running, await presentAuthority(this.#signing()), Date.now(), oldFront);
  }

  /**
   * Whether, in the step `issue`, this master lacks the new CA's key and no member has reported a certificate from that
   * CA. The rotation could then wait forever.
   */
  #isKeyLost({ step, signer }: AuthorityChange): boolean {
    const signing = this.#signing();
    const signs = signing.certificate.fingerprint256 === signer;
    if (step !== 'issue' || signs || existsSync(nextKeyFile(signing, signer))) return false;
    return !this.#options.registry.list().some(({ signedBy }) => signedBy === signer);
  }

  async #begin({
    certificate,
    key = '',
    keepOld = false,
  }: Extract<AuthorityOrder, { action: 'replace' }>): Promise<AuthorityChange> {
    const { clusterId, frontProxy } = this.#options;
    const moment = new Date().toISOString().slice(0, 16).replace(/[-:]/g, '');
    const own = certificate === undefined ? undefined : { certificate, key };
    const next = await prepareNext(this.#signing(), `trimast-ca-${clusterId}-${moment}`, own);
    const front =
      frontProxy?.isHere && (await prepareNext(frontProxy, `trimast-front-proxy-ca-${clusterId}-${moment}`));
    return {
      ...next,
      ...(front && { frontProxy: front }),
      ...{ step: 'trust', sinceMs: Date.now(), without: [], keepOld },
    };
  }

  #key(authority: string): object {
    const { registry, frontProxy } = this.#options;
    const { change } = registry;
    const known = [
      { signing: this.#signing(), signer: change?.signer },
      { signing: frontProxy, signer: change?.frontProxy?.signer },
    ];
    const signing = known.find(({ signer }) => signer === authority)?.signing;
    if (!signing) throw new ApiError('NotFound', 'the requested CA is not the new CA of the current rotation');
    const signs = signing.isHere && signing.certificate.fingerprint256 === authority;
    const file = signs ? signing.files.keyFile : nextKeyFile(signing, authority);
    if (!existsSync(file)) throw new ApiError('NotFound', 'this master does not have the new CA key yet');
    return { key: readFileSync(file, 'utf8') };
  }

  #signing(): SigningAuthority {
    const { signing } = this.#options;
    if (signing) return signing;
    throw new ApiError(
      'ServiceUnavailable',
      'this master has no CA key, because "signing" is not set in its configuration: use another master',
    );
  }
}

interface Member {
  readonly certificate: X509Certificate;
  readonly kind: CertificateRecord['kind'];
}

function memberOf(certificate: X509Certificate | undefined): Member {
  const kind = certificate && kindOf(certificate);
  if (kind) return { certificate, kind };
  throw new ApiError(
    'Forbidden',
    'only members of the cluster may make this request, and they must present their client certificate',
  );
}
