/**
 * Runs the chaos workload through the etcd v3 API, under a dedicated key prefix, with clients spread over the given
 * endpoints.
 */
import { clientCredentials, type TlsFiles } from '../../lib/grpc/service.ts';
import type { StoreAccess } from '../types.ts';
import { EtcdStore } from './etcd-store.ts';

export interface EtcdAccessOptions {
  readonly tls: TlsFiles;
  /** Ends with a slash. */
  readonly prefix: string;
  /** The cluster's endpoints: a name for reports, and `host:port`. */
  readonly ways: readonly { readonly via: string; readonly address: string }[];
}

export function etcdAccess({ tls, prefix, ways }: EtcdAccessOptions): StoreAccess {
  const credentials = clientCredentials(tls);
  const open = (index: number) => {
    const { via, address } = ways[index % ways.length]!;
    return new EtcdStore(via, address, credentials, prefix);
  };
  return {
    name: 'etcd API',
    open,
    openEach: () => ways.map((_, index) => open(index)),
    prepare: async () => undefined,
    async cleanUp() {
      const store = open(0);
      try {
        await store.deleteAll();
      } finally {
        store.close();
      }
    },
  };
}
