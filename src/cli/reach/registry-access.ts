/** The built-in registry's URL and a password for it. Every master serves the registry at the API's address. */
import { join } from 'node:path';
import { HttpsTransport } from '../../client/https-transport.ts';
import { loadKubeconfig } from '../../client/kubeconfig.ts';

export interface RegistryLogin {
  readonly url: string;
  /** Absent if the cluster is known only by a kubeconfig. */
  readonly caFile?: string;
  readonly username: string;
  /** A token for the kubeconfig's user, valid for 30 days. */
  readonly password: string;
}

const passwordSeconds = 30 * 86_400;
const timeoutMs = 3_000;

/** Returns undefined on any error, such as when no master responds or the kubeconfig cannot be read. */
export async function registryLogin(
  kubeconfig: string,
  pkiDir: string | undefined,
): Promise<RegistryLogin | undefined> {
  let transport: HttpsTransport | undefined;
  try {
    const access = loadKubeconfig(kubeconfig);
    transport = new HttpsTransport(access);
    const path = `/v2/token?seconds=${passwordSeconds}`;
    const { token } = JSON.parse((await transport.send({ method: 'GET', path, timeoutMs })).toString());
    const caFile = pkiDir === undefined ? undefined : join(pkiDir, 'ca.crt');
    return { url: access.server, ...(caFile !== undefined && { caFile }), username: 'admin', password: token };
  } catch {
    return undefined;
  } finally {
    transport?.close();
  }
}
