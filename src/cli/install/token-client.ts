/** Manages join tokens through the master that the administrator's kubeconfig names. */
import { HttpsTransport } from '../../client/https-transport.ts';
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import { type JoinRole, secretHash } from '../../server/join/join-token.ts';
import { at } from '../../server/join/machine-ports.ts';
import { authorityProof, type PresharedToken } from '../../server/join/preshared-token.ts';
import type { PresharedOrder, TokenDescription } from '../../server/join/types.ts';
import { withLocalCopy } from '../../server/settings/local-copy.ts';
import type { ReachedCluster } from '../reach/reached-cluster.ts';

const path = '/trimast/tokens';

export async function createToken(
  access: ClusterAccess,
  role: JoinRole,
  lifeMs: number,
): Promise<TokenDescription & { readonly token: string }> {
  return call(access, 'POST', path, { role, lifeMs });
}

/** `authority` is the hash of the cluster's CA. */
export async function registerToken(
  access: ClusterAccess,
  token: PresharedToken,
  authority: string,
  isPending = false,
): Promise<void> {
  const { id, role, secret, endsMs } = token;
  const proof = authorityProof(token, authority);
  const order: PresharedOrder = { id, role, endsMs, secretHash: secretHash(secret), proof, isPending };
  await call(access, 'POST', `${path}/preshared`, order);
}

/** Returns the API's URL for people outside the cluster's network. On a master, its external address is preferred. */
export function outsideServer(cluster: ReachedCluster, access: ClusterAccess): string {
  const address = cluster.kind === 'machine' ? cluster.config.externalAddress : undefined;
  return address === undefined
    ? meetingPlace(cluster, access).server
    : `https://${at(address, Number(new URL(access.server).port || 443))}`;
}

/**
 * Returns the address that joining hosts use. On a master, the virtual IP is preferred, because it outlives any single
 * master. Otherwise it is the server in `access`.
 */
export function meetingPlace(cluster: ReachedCluster, access: ClusterAccess): Pick<ClusterAccess, 'server'> {
  const address = cluster.kind === 'machine' ? withLocalCopy(cluster.config).network.virtualAddress : undefined;
  return address === undefined
    ? access
    : { server: `https://${at(address, Number(new URL(access.server).port || 443))}` };
}

/** Returns the command to run on the joining host. */
export function joinCommand({ server }: Pick<ClusterAccess, 'server'>, token: string, name?: string): string {
  const { hostname, port } = new URL(server);
  const address = port === '6443' ? hostname.replace(/^\[(.*)\]$/, '$1') : `${hostname}:${port}`;
  return `trimast join ${address} --token ${token}${name === undefined ? '' : ` --name ${name}`}`;
}

export async function listTokens(access: ClusterAccess): Promise<readonly TokenDescription[]> {
  return (await call<{ tokens: TokenDescription[] }>(access, 'GET', path)).tokens;
}

export async function revokeToken(access: ClusterAccess, id: string): Promise<void> {
  await call(access, 'DELETE', `${path}/${encodeURIComponent(id)}`);
}

async function call<T>(access: ClusterAccess, method: string, where: string, body?: object): Promise<T> {
  const transport = new HttpsTransport(access);
  try {
    const answer = await transport.send({ method, path: where, ...(body && { body: JSON.stringify(body) }) });
    return JSON.parse(answer.toString('utf8')) as T;
  } finally {
    transport.close();
  }
}
