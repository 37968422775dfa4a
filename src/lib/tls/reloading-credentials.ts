/** What gRPC takes for certificates that are read again when their files change (reloading-certificates.ts). */
import * as grpc from '@grpc/grpc-js';
import { explainWith } from '../grpc/service.ts';
import type { ReloadingCertificates } from './reloading-certificates.ts';

/** As serverCredentials (../grpc/service.ts), and reloading. */
export function reloadingServerCredentials(certificates: ReloadingCertificates): grpc.ServerCredentials {
  return grpc.experimental.createCertificateProviderServerCredentials(certificates, certificates, true);
}

/** Mutual TLS, and reloading. `checkServerIdentity` decides about the server's certificate, which is one of our CA. */
export function reloadingClientCredentials(
  certificates: ReloadingCertificates,
  checkServerIdentity: NonNullable<grpc.VerifyOptions['checkServerIdentity']>,
): grpc.ChannelCredentials {
  const credentials = grpc.experimental.createCertificateProviderChannelCredentials(certificates, certificates, {
    checkServerIdentity,
  });
  explainWith(credentials, () => certificates.current);
  return credentials;
}
