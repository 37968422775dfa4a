/** The client certificates that a master renews along with its own certificate, and stores in the same directory. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TlsFiles } from '../../lib/grpc/service.ts';
import { type PairFiles, pairFits } from '../../lib/tls/pair-files.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { refreshKubeconfig } from '../../pki/renewal/refresh-kubeconfig.ts';

const companions = ['admin', 'etcd-client'];

export function companionFiles(tls: TlsFiles): PairFiles[] {
  const directory = new PkiDirectory(dirname(tls.certFile));
  return companions.map((name) => directory.files(name)).filter(({ certFile }) => existsSync(certFile));
}

export function refreshAdminKubeconfig({ caFile, certFile }: TlsFiles): void {
  const directory = dirname(certFile);
  const admin = { ...new PkiDirectory(directory).files('admin'), caFile };
  if (existsSync(admin.certFile) && pairFits(admin)) refreshKubeconfig(join(dirname(directory), 'kubeconfig'), admin);
}
