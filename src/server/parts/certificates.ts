/**
 * This master's certificates, reloaded from disk. A changed file applies to new connections, as server and as client.
 */
import type * as grpc from '@grpc/grpc-js';
import { checkMasterIdentity, type TlsFiles } from '../../lib/grpc/service.ts';
import { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { reloadingClientCredentials } from '../../lib/tls/reloading-credentials.ts';
import type { MasterContext, Part } from './part.ts';

export interface Certificates extends Part {
  readonly own: ReloadingCertificates;
  /** The client certificate for aggregated API servers. Undefined if aggregation is off. */
  readonly front: ReloadingCertificates | undefined;
  /** The credentials for connections to other masters. */
  readonly peerCredentials: grpc.ChannelCredentials;
}

export function followCertificates({ config, logger }: MasterContext): Certificates {
  const reloading = (files: TlsFiles) =>
    new ReloadingCertificates(files, (problem) => logger.error({ problem }, 'certificates'));
  const own = reloading(config.tls);
  const front = config.frontProxy && reloading(config.frontProxy);
  own.onChange(() => logger.info("reloaded this master's certificate files; new connections use them"));
  front?.onChange(() =>
    logger.info("reloaded the front proxy's certificate files; requests to aggregated API servers use them"),
  );
  return {
    name: 'certificates',
    own,
    front,
    peerCredentials: reloadingClientCredentials(own, checkMasterIdentity),
  };
}
