/** gRPC credentials backed by reloading certificates (reloading-certificates.ts). */
import type { SecureContext } from 'node:tls';
import * as grpc from '@grpc/grpc-js';
import { explainWith } from '../grpc/service.ts';
import type { ReloadingCertificates } from './reloading-certificates.ts';

/** Like `serverCredentials` (../grpc/service.ts), but with reloading certificates. */
export function reloadingServerCredentials(certificates: ReloadingCertificates): grpc.ServerCredentials {
  return grpc.experimental.createCertificateProviderServerCredentials(certificates, certificates, true);
}

/**
 * Mutual TLS with reloading certificates. `checkServerIdentity` checks the server's certificate after its chain is
 * verified.
 */
export function reloadingClientCredentials(
  certificates: ReloadingCertificates,
  checkServerIdentity: NonNullable<grpc.VerifyOptions['checkServerIdentity']>,
): grpc.ChannelCredentials {
  const credentials = grpc.experimental.createCertificateProviderChannelCredentials(certificates, certificates, {
    checkServerIdentity,
  });
  explainWith(credentials, () => certificates.current);
  shareSecureContext(credentials as unknown as ProviderCredentials);
  return credentials;
}

/**
 * Private members of grpc-js's credentials. `latestCaUpdate` and `latestIdentityUpdate` remain the same objects until
 * the files change.
 */
interface ProviderCredentials {
  readonly latestCaUpdate: unknown;
  readonly latestIdentityUpdate: unknown;
  getLatestSecureContext(): SecureContext | null;
}

/**
 * Makes the credentials reuse one secure context until the files change. grpc-js otherwise parses the key and
 * certificates several times per connection, which costs as much as the handshake.
 */
function shareSecureContext(credentials: ProviderCredentials): void {
  const make = credentials.getLatestSecureContext.bind(credentials);
  let last: { readonly ca: unknown; readonly identity: unknown; readonly context: SecureContext | null } | undefined;
  credentials.getLatestSecureContext = () => {
    const { latestCaUpdate: ca, latestIdentityUpdate: identity } = credentials;
    if (!ca || !last?.context || last.ca !== ca || last.identity !== identity) last = { ca, identity, context: make() };
    return last.context;
  };
}
