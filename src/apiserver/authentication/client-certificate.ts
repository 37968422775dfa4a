/** Authenticates a client by the subject of a certificate that the cluster CA issued. */

import type { TLSSocket } from 'node:tls';
import { ApiError } from '../../api/status.ts';
import { type DatedCertificate, issuedAtMs } from '../../lib/tls/issued-at.ts';
import { type Credential, identities, type UserInfo } from '../types.ts';

/** Kubernetes' attribute for a user's UID. */
const uidAttribute = '1.3.6.1.4.1.57683.2';

/** The peer's identity, as read from a TLS socket. */
export interface PeerCertificateSource {
  /** Whether the chain was verified against the cluster CA during the handshake. */
  readonly authorized: boolean;
  readonly subject: { readonly [name in 'CN' | 'O' | typeof uidAttribute]?: string | string[] | undefined } | undefined;
  /** What is wrong with the certificate, where that is known. */
  readonly problem?: string | undefined;
  readonly dates?: DatedCertificate | undefined;
}

const problemKey = Symbol('what is wrong with the certificate of the client');
type Judged = TLSSocket & { [problemKey]?: string | undefined };

/** Records a certificate problem that was found when the connection was accepted, for {@link peerOf}. */
export function noteProblem(socket: TLSSocket, problem: string): void {
  (socket as Judged)[problemKey] = problem;
}

export function peerOf(socket: TLSSocket): PeerCertificateSource {
  // For a resumed TLS session, this is the certificate from the original handshake.
  const { subject, serialNumber, valid_from: validFrom, valid_to: validTo } = socket.getPeerCertificate() ?? {};
  const dates = subject && { serialNumber, validFrom, validTo };
  return { authorized: socket.authorized, subject, dates, problem: (socket as Judged)[problemKey] };
}

/**
 * The common name is the user, and the organizations are the groups, to which `system:authenticated` is added. Returns
 * undefined if no certificate was presented.
 *
 * @throws ApiError Unauthorized if the certificate is untrusted, has a recorded problem or does not name exactly one
 * user
 */
export function certificateUser(peer: PeerCertificateSource): UserInfo | undefined {
  const { authorized, subject, problem, dates } = peer;
  if (!subject) return undefined;
  const name = subject.CN;
  if (problem !== undefined)
    throw new ApiError('Unauthorized', `Unauthorized: the client was rejected because ${problem}`);
  // A subject with several common names is ambiguous, so it is rejected.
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
