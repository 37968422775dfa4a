/** This machine becomes a node: a containerd of its own, beside one that the machine may have, and the agent. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { HttpClient } from '../../client/http-client.ts';
import { makeDirectorySync } from '../../lib/fs/durable-file.ts';
import { standardCni } from '../../node-agent/network/cni-paths.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import { copyMissingPlugins } from '../host/cni-plugins.ts';
import { acceptsConnections } from '../host/unix-socket.ts';
import type { Progress } from '../progress.ts';
import { cniBinDir } from './facts.ts';
import { identityFrom } from './identity.ts';
import { linkKubeletDirectory } from './kubelet-link.ts';
import type { MachinePaths } from './machine-paths.ts';
import {
  nodeCertificateName,
  renderMachineContainerd,
  renderWorker,
  type WorkerDescription,
} from './render-machine.ts';
import type { Services } from './services.ts';
import { waitFor } from './wait.ts';

const containerdTimeoutMs = 60_000;
const readyTimeoutMs = 120_000;

export interface JoinedWorker extends WorkerDescription {
  /** host:port of the masters' APIs. */
  readonly apiServers: readonly string[];
}

/** The node's certificate and the authority's are in place. @throws CliError with what a program said last */
export async function setUpWorker(
  paths: MachinePaths,
  worker: JoinedWorker,
  services: Services,
  progress: Progress,
): Promise<void> {
  for (const folder of [paths.cniConfDir, paths.registriesDir, paths.manifestsDir]) makeDirectorySync(folder);
  for (const folder of [paths.agentData, paths.containerdData]) makeDirectorySync(folder);
  // Pods with users of their own pass through it to their files.
  mkdirSync(paths.containerdState, { recursive: true, mode: 0o711 });
  writeAtomically(paths.containerdConfig, prepareCni(paths, worker), 0o600);
  linkKubeletDirectory(paths);
  const [archives] = await Promise.all([buildImages(paths), services.start('containerd')]);
  await waitFor(
    async () => (await acceptsConnections(paths.containerdSocket)) || undefined,
    containerdTimeoutMs,
    async () => `containerd does not listen at ${paths.containerdSocket}. ${await services.lastWords('containerd')}`,
  );
  const { importImage } = await import('../../node-agent/images/index.ts');
  await Promise.all(archives.map((archive) => importImage(paths.containerdSocket, archive)));
  progress.done('containerd runs');
  writeAtomically(paths.agentConfig, `${JSON.stringify(renderWorker(paths, worker), undefined, 2)}\n`, 0o600);
  await services.start('agent');
}

/**
 * Returns containerd's configuration. Another pod network gets the standard directories themselves, because its
 * configuration names them as paths of the host. Ours stays out of them, where other runtimes would pick it up.
 */
function prepareCni(paths: MachinePaths, { settings }: JoinedWorker): string {
  if (settings?.podNetwork !== false)
    return renderMachineContainerd(paths, cniBinDir(), paths.cniConfDir, settings?.seLinux);
  makeDirectorySync(standardCni.confDir, 0o777);
  copyMissingPlugins(cniBinDir(), standardCni.binDir);
  return renderMachineContainerd(paths, standardCni.binDir, standardCni.confDir, settings.seLinux);
}

/** That of every sandbox, and a small one for trying out; no registry is needed for them. */
async function buildImages(paths: MachinePaths): Promise<string[]> {
  const { buildBaseImages } = await import('../../node-agent/images/index.ts');
  const { pause, busybox } = await buildBaseImages(join(paths.stateDir, 'images'));
  return [pause, busybox];
}

/** Asked as the node itself, of whichever master answers. @throws CliError when it takes long; what was set up stays */
export async function waitForNode(
  paths: MachinePaths,
  worker: JoinedWorker,
  services: Services,
  progress: Progress,
): Promise<void> {
  const identity = identityFrom(paths, nodeCertificateName(worker.name));
  const servers = worker.apiServers.map((address) => `https://${address}`);
  const awaitsPlugin = worker.settings?.podNetwork === false;
  let turn = 0;
  await waitFor(
    async () => {
      const client = new HttpClient({ ...identity, server: servers[turn++ % servers.length]!, namespace: 'default' });
      try {
        const node = await client.get<Node>(resources.nodes, { name: worker.name });
        const ready = node.status?.conditions?.find(({ type }) => type === 'Ready');
        if (awaitsPlugin || ready?.status === 'True') return true;
        throw new Error(ready?.message ?? 'it has not reported yet');
      } finally {
        client.close();
      }
    },
    readyTimeoutMs,
    async (reason) =>
      `node ${worker.name} is not Ready after ${readyTimeoutMs / 1000} s: ${reason}. The agent goes on trying. ${await services.lastWords('agent')}`,
  );
  progress.done(`node ${worker.name} is Ready${awaitsPlugin ? ' once a CNI plugin runs on it' : ''}`);
}
