/** The subject of a client certificate of the cluster's CA. */

import type { TLSSocket } from 'node:tls';
import { ApiError } from '../../api/status.ts';
import { type DatedCertificate, issuedAtMs } from '../../lib/tls/issued-at.ts';
import { type Credential, identities, type UserInfo } from '../types.ts';

/** Kubernetes' attribute for a user's UID. */
const uidAttribute = '1.3.6.1.4.1.57683.2';

/** The part of a TLS socket that says who is at the other end. */
export interface PeerCertificateSource {
  /** The chain was verified against our CA during the handshake. */
  readonly authorized: boolean;
  readonly subject: { readonly [name in 'CN' | 'O' | typeof uidAttribute]?: string | string[] | undefined } | undefined;
  /** What is wrong with the certificate, where that is known. */
  readonly problem?: string | undefined;
  readonly dates?: DatedCertificate | undefined;
}

const problemKey = Symbol('what is wrong with the certificate of the client');
type Judged = TLSSocket & { [problemKey]?: string | undefined };

/** Keeps for {@link peerOf} what was found when the connection came. */
export function noteProblem(socket: TLSSocket, problem: string): void {
  (socket as Judged)[problemKey] = problem;
}

export function peerOf(socket: TLSSocket): PeerCertificateSource {
  // After a resumed session the certificate is the one of the first handshake.
  const { subject, serialNumber, valid_from: validFrom, valid_to: validTo } = socket.getPeerCertificate() ?? {};
  const dates = subject && { serialNumber, validFrom, validTo };
  return { authorized: socket.authorized, subject, dates, problem: (socket as Judged)[problemKey] };
}

/**
 * Common name is the user, organizations are the groups. Undefined: no certificate was shown.
 * @throws ApiError Unauthorized for one that is not of our CA, or names nobody
 */
export function certificateUser(peer: PeerCertificateSource): UserInfo | undefined {
  const { authorized, subject, problem, dates } = peer;
  if (!subject) return undefined;
  const name = subject.CN;
  if (problem !== undefined)
    throw new ApiError('Unauthorized', `Unauthorized: this client is not accepted, ${problem}`);
  // Two common names would be two users.
  if (!authorized || typeof name !== 'string' || name === '') throw new ApiError('Unauthorized', 'Unauthorized');
  const organizations = subject.O === undefined ? [] : Array.isArray(subject.O) ? subject.O : [subject.O];
  const groups = [...organizations, identities.authenticatedGroup];
  const uid = subject[uidAttribute];
  return {
    name,
    groups,
    ...(typeof uid === 'string' && uid !== '' && { uid }),
    ...(dates && { credential: credentialOf(name, dates) }),
  };
}

const renewedByCluster = /^(system:node:|trimast:|(kubernetes-admin|etcd-client)$)/;

function credentialOf(holder: string, dates: DatedCertificate): Credential {
  const issuedMs = issuedAtMs(dates);
  return renewedByCluster.test(holder)
    ? { holder, issuedMs }
    : { holder, issuedMs, expiresMs: Date.parse(dates.validTo) };
}
