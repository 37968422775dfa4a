/** Requests to the masters' routes for revocable identities: users and nodes. */
import { HttpsTransport } from '../../client/https-transport.ts';
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import { type ClusterOptions, reachCluster } from './index.ts';

export type ForceOptions = ClusterOptions & { readonly force?: boolean | undefined };

export async function revokeIdentity(path: string, name: string, options: ForceOptions): Promise<void> {
  const target = `${path}/${encodeURIComponent(name)}?force=${options.force === true}`;
  await callIdentityApi(await reachCluster(options).api(), 'DELETE', target);
}

export async function callIdentityApi<T>(
  access: ClusterAccess,
  method: string,
  path: string,
  body?: object,
): Promise<T> {
  const transport = new HttpsTransport(access);
  try {
    const response = await transport.send({ method, path, ...(body && { body: JSON.stringify(body) }) });
    return JSON.parse(response.toString('utf8')) as T;
  } finally {
    transport.close();
  }
}
