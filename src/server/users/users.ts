/**
 * Manages users with a certificate, a role and an expiry. Their records are under a prefix that API clients cannot
 * write.
 */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { ApiError } from '../../api/status.ts';
import type { Revocations } from '../../apiserver/authentication/revocations.ts';
import { identities, type UserInfo } from '../../apiserver/types.ts';
import type { ApiClient } from '../../client/types.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { fingerprintsOf } from '../../lib/tls/trusted-authorities.ts';
import { userCertificate } from '../../pki/identities.ts';
import { hasKey } from '../../pki/new-key.ts';
import { prefixEnd, type Store } from '../../store/types.ts';
import type { SigningAuthority } from '../certificates/signing-authority.ts';
import { requestProblem, revocationProblem } from './check-user.ts';
import { type UserAnswer, type UserDescription, type UserGrant, type UserRequest, userKeyPurpose } from './types.ts';
import { createBindings, deleteBindings, requireGrantable } from './user-bindings.ts';

const prefix = '/registry/trimast/users/';
const maxUsers = 10_000;
const dayMs = 24 * 3_600_000;

interface UserRecord extends UserGrant {
  readonly issuedMs: number;
  readonly expiresMs: number;
  /** The fingerprint of the issuing CA. */
  readonly signedBy: string;
}

export interface UsersOptions {
  readonly store: Pick<Store, 'get' | 'range' | 'transact' | 'linearizable'>;
  readonly revocations: Revocations;
  /** Returns a client that acts as the requesting administrator, to write bindings and delete Nodes. */
  readonly clientFor: (user: UserInfo) => ApiClient;
  readonly caFile: string;
  /** Undefined if this master cannot sign. */
  readonly signing: SigningAuthority | undefined;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly logger: Logger;
}

export class Users {
  readonly #options: UsersOptions;

  constructor(options: UsersOptions) {
    this.#options = options;
  }

  /** @throws ApiError */
  async add(caller: UserInfo, request: UserRequest): Promise<UserAnswer> {
    const { store, revocations, signing, caFile, clientFor, logger } = this.#options;
    const problem = requestProblem(request);
    if (problem !== undefined) throw new ApiError('BadRequest', problem);
    const { name, role, groups, lifeMs, publicKey, proof } = request;
    if (!hasKey(String(publicKey), userKeyPurpose(name), Buffer.from(String(proof), 'base64')))
      throw new ApiError(
        'BadRequest',
        'the caller did not prove that it has the private key for the requested certificate',
      );
    if (!signing) throw new ApiError('ServiceUnavailable', 'this master has no CA key: use another master');
    const client = clientFor(caller);
    const grant = { name, role, groups, namespaces: [...new Set(request.namespaces)] };
    await requireGrantable(client, grant);
    await store.linearizable();
    const known = store.get(prefix + name);
    if (known) await this.#replace(caller, decode(known.value), request.force === true);
    else if (store.range({ key: prefix, end: prefixEnd(prefix), countOnly: true }).count >= maxUsers)
      throw new ApiError(
        'TooManyRequests',
        `the cluster has reached its limit of ${maxUsers} users, including revoked and expired ones: use OIDC for more users`,
      );

    const issuedMs = await revocations.nextIssueMs(name);
    const { issueForKey } = await import('../../pki/certificate-authority.ts');
    const wanted = { ...userCertificate(name, groups), days: lifeMs / dayMs, issuedMs };
    const authority = await signing.load();
    const certificate = await issueForKey(authority, wanted, publicKey);
    const expiresMs = Date.parse(new X509Certificate(certificate).validTo);
    const signedBy = new X509Certificate(Buffer.from(authority.certificate.rawData)).fingerprint256;
    // The record is written first, so that `revoke` can find the bindings even if a later step fails.
    await this.#save({ ...grant, issuedMs, expiresMs, signedBy }, known?.modRevision ?? 0);
    await createBindings(client, grant);
    logger.info({ user: name, role, namespaces: grant.namespaces, by: caller.name }, 'a user was added');
    return { certificate, authorities: readFileSync(caFile, 'utf8'), expiresMs };
  }

  /**
   * With `force`, also revokes a name that was never added, such as one from `pki issue-user`.
   * @throws ApiError
   */
  async revoke(caller: UserInfo, name: string, force: boolean): Promise<void> {
    const { store, revocations, clientFor, logger } = this.#options;
    const problem = revocationProblem(name, caller.name);
    if (problem !== undefined) throw new ApiError('BadRequest', problem);
    await store.linearizable();
    const known = store.get(prefix + name);
    // Fails for an unknown name, so that a typo does not look like a successful revocation.
    if (!known && !force)
      throw new ApiError(
        'NotFound',
        `there is no user "${name}": see "trimast user list". To revoke a certificate from "trimast pki issue-user" or from a CertificateSigningRequest, add --force`,
      );
    const record = known && decode(known.value);
    await revocations.revoke(name, record?.issuedMs);
    if (record) await deleteBindings(clientFor(caller), record);
    logger.info({ user: name, by: caller.name }, 'a user was revoked');
  }

  /**
   * Lists the users, including names that were revoked without having been added, except those of nodes and masters.
   */
  async list(): Promise<UserDescription[]> {
    const { store, revocations } = this.#options;
    await store.linearizable();
    const trusted = this.#trusted();
    const records = store.range({ key: prefix, end: prefixEnd(prefix) }).items.map(({ value }) => decode(value));
    const users = records.map((record): UserDescription => {
      const { name, role, namespaces, groups, expiresMs } = record;
      return { name, role, namespaces, groups, expiresMs, status: this.#statusOf(record, trusted) };
    });
    const others = revocations.list().filter(({ name }) => !store.get(prefix + name) && !isMember(name));
    return [...users, ...others.map(({ name }) => ({ name, status: 'Revoked' }) as const)];
  }

  async #replace(caller: UserInfo, earlier: UserRecord, force: boolean): Promise<void> {
    const isActive = this.#statusOf(earlier, this.#trusted()) === 'Active';
    if (isActive && !force)
      throw new ApiError(
        'Conflict',
        `user "${earlier.name}" exists: add --force to revoke their kubeconfig and issue a new one`,
      );
    await this.revoke(caller, earlier.name, false);
  }

  async #save(record: UserRecord, modRevision: number): Promise<void> {
    const key = prefix + record.name;
    const { succeeded } = await this.#options.store.transact({
      compare: [{ key, target: 'modRevision', operator: '=', operand: modRevision }],
      success: [{ type: 'put', key, value: Buffer.from(JSON.stringify(record)) }],
    });
    if (!succeeded)
      throw new ApiError(
        'Conflict',
        `another client added user "${record.name}" at the same time: see "trimast user list"`,
      );
  }

  #trusted(): string[] {
    return fingerprintsOf(readFileSync(this.#options.caFile));
  }

  #statusOf({ name, issuedMs, expiresMs, signedBy }: UserRecord, trusted: string[]): UserDescription['status'] {
    const { revocations, clock } = this.#options;
    if (revocations.problem({ holder: name, issuedMs }) !== undefined) return 'Revoked';
    if (expiresMs < clock.nowMs()) return 'Expired';
    return trusted.includes(signedBy) ? 'Active' : 'CAReplaced';
  }
}

/**
 * Whether the name is that of a node or master. These are not listed, because they can rejoin under the same name, so a
 * revocation record does not show their current status.
 */
function isMember(name: string): boolean {
  return name.startsWith(identities.nodeUserPrefix) || name.startsWith(identities.masterUserPrefix);
}

function decode(value: Uint8Array): UserRecord {
  return JSON.parse(Buffer.from(value).toString('utf8')) as UserRecord;
}
