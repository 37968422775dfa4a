/** Sets this host up as a node, with the agent and a dedicated containerd that coexists with any other on the host. */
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

/**
 * The node's certificate and the CA must be in place.
 * @throws CliError with containerd's last log lines if it does not start listening
 */
export async function setUpWorker(
  paths: MachinePaths,
  worker: JoinedWorker,
  services: Services,
  progress: Progress,
): Promise<void> {
  for (const folder of [paths.cniConfDir, paths.registriesDir, paths.manifestsDir]) makeDirectorySync(folder);
  for (const folder of [paths.agentData, paths.containerdData]) makeDirectorySync(folder);
  // Pods in user namespaces must be able to traverse this directory to reach their files.
  mkdirSync(paths.containerdState, { recursive: true, mode: 0o711 });
  writeAtomically(paths.containerdConfig, prepareCni(paths, worker), 0o600);
  linkKubeletDirectory(paths);
  const [archives] = await Promise.all([buildImages(paths), services.start('containerd')]);
  await waitFor(
    async () => (await acceptsConnections(paths.containerdSocket)) || undefined,
    containerdTimeoutMs,
    async () => `containerd is not listening at ${paths.containerdSocket}. ${await services.lastWords('containerd')}`,
  );
  const { importImage } = await import('../../node-agent/images/index.ts');
  await Promise.all(archives.map((archive) => importImage(paths.containerdSocket, archive)));
  progress.done('containerd runs');
  writeAtomically(paths.agentConfig, `${JSON.stringify(renderWorker(paths, worker), undefined, 2)}\n`, 0o600);
  await services.start('agent');
}

/**
 * Returns containerd's configuration. A third-party pod network gets the standard CNI directories, because its
 * manifests name them as host paths. The built-in network stays out of them, since other runtimes would pick it up
 * there.
 */
function prepareCni(paths: MachinePaths, { settings }: JoinedWorker): string {
  if (settings?.podNetwork !== false)
    return renderMachineContainerd(paths, cniBinDir(), paths.cniConfDir, settings?.seLinux);
  makeDirectorySync(standardCni.confDir, 0o777);
  copyMissingPlugins(cniBinDir(), standardCni.binDir);
  return renderMachineContainerd(paths, standardCni.binDir, standardCni.confDir, settings.seLinux);
}

/** Builds the pause image and, if the host has the program, a busybox image for experiments without a registry. */
async function buildImages(paths: MachinePaths): Promise<string[]> {
  const images = await import('../../node-agent/images/index.ts');
  const directory = join(paths.stateDir, 'images');
  const pause = await images.buildPauseImage(directory);
  const busybox = images.findStaticBusybox();
  if (busybox !== undefined) return [pause, await images.buildBusyboxImage(directory, busybox)];
  process.stderr.write(
    `trimast: this host has no statically linked busybox, so its node gets no ${images.BUSYBOX_IMAGE}. Only examples use that image\n`,
  );
  return [pause];
}

/**
 * Waits until the node is Ready, or only until it is registered if it needs a third-party pod network. Queries the
 * masters in turn with the node's certificate.
 * @throws CliError on a timeout; the setup is kept
 */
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
    async (reason, waitedSeconds) =>
      `node ${worker.name} is not Ready after ${waitedSeconds} s: ${reason}. The agent keeps trying. ${await services.lastWords('agent')}`,
  );
  progress.done(`node ${worker.name} is Ready${awaitsPlugin ? ' once a CNI plugin runs on it' : ''}`);
}
