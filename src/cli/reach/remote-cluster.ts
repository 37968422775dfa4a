/** Accesses a cluster that is known only by a kubeconfig. Its API reports the masters' addresses. */
import { HttpsTransport } from '../../client/https-transport.ts';
import { type ClusterAccess, loadKubeconfig } from '../../client/kubeconfig.ts';
import { CliError } from '../cli-error.ts';
import { explainFailure, isRefusal } from './explain-failure.ts';
import type { MasterStatus } from './master-questions.ts';
import type { RemoteCluster } from './reached-cluster.ts';

const timeoutMs = 5_000;

/** @throws CliError if the file is not a valid kubeconfig */
export function remoteCluster(file: string): RemoteCluster {
  let access: ClusterAccess;
  try {
    access = loadKubeconfig(file);
  } catch (cause) {
    throw new CliError(`cannot read the kubeconfig ${file}`, { cause, exitCode: 2 });
  }
  const { server, serverName: _, namespace: __, ...identity } = access;
  let status: Promise<MasterStatus> | undefined;
  const serverStatus = () => (status ??= askServer(access, file));
  return {
    kind: 'kubeconfig',
    description: `the cluster at ${server} (${file})`,
    identity,
    masters: async () => (await serverStatus()).members!,
    serverStatus,
    // A credential plugin runs here, for callers that read the token or certificate themselves.
    api: async () => ({ ...access, ...(await access.credentials?.get()) }),
    kubeconfig: file,
    pkiDir: undefined,
    backupsDir: '.',
    backup: undefined,
  };
}

/** Returns a status that lists at least one master. */
async function askServer(access: ClusterAccess, file: string): Promise<MasterStatus> {
  const transport = new HttpsTransport(access);
  try {
    const body = await transport.send({ method: 'GET', path: '/debug/status', timeoutMs });
    const status = JSON.parse(body.toString('utf8')) as MasterStatus;
    const { name, members = [], problem } = status;
    if (members.length > 0) return status;
    throw new CliError(
      problem === undefined
        ? `${name} runs an earlier version of Trimast, which does not list the other masters: run the command on a master`
        : `${name} at ${access.server} is not serving requests: ${problem}. Set "server" in ${file} to another master`,
    );
  } catch (cause) {
    if (cause instanceof CliError) throw cause;
    const advice = isRefusal(cause)
      ? "use an administrator's kubeconfig for that cluster, such as /etc/trimast/kubeconfig on one of its masters"
      : 'if another master is up, set "server" in that file to its address';
    throw new CliError(
      `the request to ${access.server} (the server in ${file}) failed: ${explainFailure(cause, access)}; ${advice}`,
    );
  } finally {
    transport.close();
  }
}
