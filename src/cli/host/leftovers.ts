/**
 * Finds and removes the network namespaces and shim sockets that a worker's containerd left outside its directories. It
 * does not query containerd, which may have been killed, but reads each task's bundle (runtime v2: `config.json` is the
 * OCI spec, `address` the shim's socket).
 */
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { removeNamespace } from './namespaces.ts';
import { acceptsConnections } from './unix-socket.ts';

export interface Leftovers {
  /** The names of network namespaces in /run/netns. */
  readonly namespaces: readonly string[];
  /** The paths of shim sockets. */
  readonly sockets: readonly string[];
}

/** Call this before the bundles are removed. */
export function findLeftovers(paths: { containerdState(worker: string): string }, worker: string): Leftovers {
  const tasks = join(paths.containerdState(worker), 'io.containerd.runtime.v2.task/k8s.io');
  const namespaces = new Set<string>();
  const sockets = new Set<string>();
  for (const id of existsSync(tasks) ? readdirSync(tasks) : []) {
    const spec = readIfThere(join(tasks, id, 'config.json'));
    const network = spec && networkNamespace(spec);
    if (network?.startsWith('/run/netns/') || network?.startsWith('/var/run/netns/')) namespaces.add(basename(network));
    const address = readIfThere(join(tasks, id, 'address'))?.trim();
    if (address?.startsWith('unix://')) sockets.add(address.slice('unix://'.length));
  }
  return { namespaces: [...namespaces], sockets: [...sockets] };
}

function networkNamespace(spec: string): string | undefined {
  interface Spec {
    linux?: { namespaces?: { type?: string; path?: string }[] };
  }
  try {
    const { linux } = JSON.parse(spec) as Spec;
    return linux?.namespaces?.find((namespace) => namespace.type === 'network')?.path;
  } catch {
    // The spec was half-written when containerd was killed, so no container was started from it.
    return undefined;
  }
}

export async function removeLeftovers(leftovers: Leftovers): Promise<void> {
  await Promise.all(leftovers.namespaces.map(removeNamespace));
  for (const socket of leftovers.sockets) rmSync(socket, { force: true });
}

/** Removes the sockets that killed shims left behind. containerd loses track of them when the bundle is removed. */
export async function removeDeadSockets(leftovers: Leftovers): Promise<void> {
  await Promise.all(
    leftovers.sockets.map(async (socket) => {
      if (!(await acceptsConnections(socket))) rmSync(socket, { force: true });
    }),
  );
}

function readIfThere(path: string): string | undefined {
  return existsSync(path) ? readFileSync(path, 'utf8') : undefined;
}
