/**
 * Loads the product with its network, disk and timing modules replaced by simulated ones. Import this module before
 * anything from `src`.
 */
import { installHooks, type Patch, type StandIn, storageStandIns } from '../../runtime/hooks.ts';

const url = (path: string) => new URL(path, import.meta.url).href;
const grpcClient = url('../stand-ins/grpc-client.ts');
const files = url('../../disk/files.ts');

const standIns: readonly StandIn[] = [
  ...storageStandIns,
  { importer: 'node-agent/session/', module: 'lib/grpc/service.ts', url: grpcClient },
  { importer: 'node-agent/session/', module: 'node-agent/session/reach.ts', url: grpcClient },
  { importer: 'dispatcher/last-seen-peer.ts', module: 'lib/grpc/service.ts', url: grpcClient },
  { importer: 'node-agent/session/wanted-cache.ts', module: 'node:fs/promises', url: files },
  {
    importer: 'node-agent/session/wanted-cache.ts',
    module: 'lib/fs/durable-file.ts',
    url: url('../stand-ins/rename.ts'),
  },
  {
    importer: 'apiserver/authentication/service-account-keys.ts',
    module: 'node:fs',
    url: url('../stand-ins/key-file.ts'),
  },
  { importer: 'server/serving/', module: 'lb/health-check.ts', url: url('../stand-ins/health-check.ts') },
  { importer: '', module: 'server/driver-caller.ts', url: url('../stand-ins/driver-caller.ts') },
  { importer: '', module: 'lib/async/time-slices.ts', url: url('../stand-ins/time-slices.ts') },
];

/**
 * Returns a patch that gives each simulated process its own instance of a module-level queue. Without it, all processes
 * would share the queue, because they share one copy of each module.
 */
function perProcess(file: string, name: string, value: string): Patch {
  const replace = `const ${name} = globalThis.perProcess(() => ${value});`;
  return { file, find: `const ${name} = ${value};`, replace };
}

/**
 * Returns a patch that lengthens a polling interval, because idle polling would otherwise dominate the cost of a run.
 */
function slower(file: string, name: string, fromMs: number, toMs: number): Patch {
  return { file, find: `const ${name} = ${fromMs};`, replace: `const ${name} = ${toMs};` };
}

export const adaptations: readonly Patch[] = [
  perProcess('apiserver/change-object.ts', 'contended', 'new KeyedSemaphore()'),
  perProcess('lib/async/turn-queue.ts', 'turnQueue', 'new TurnQueue()'),
  perProcess('node-agent/session/handshake-queue.ts', 'queues', 'new Map<string, HandshakeQueue>()'),
  slower('raft/raft-thread.ts', 'tickMs', 10, 200),
  slower('raft/raft-thread.ts', 'pingIntervalMs', 250, 1_000),
  slower('raft/raft-node.ts', 'sweepIntervalMs', 100, 1_000),
];

export function installClusterHooks(patches: readonly Patch[]): void {
  installHooks([...adaptations, ...patches], standIns);
}
