/** Stops or removes the pods of a worker through containerd, and kills the processes that containerd leaves behind. */
import { RuntimeService } from '../../gen/runtime/v1/api_pb.ts';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { containerdClient } from '../../node-agent/runtime/containerd-client.ts';
import { createCriRuntime } from '../../node-agent/runtime/cri/cri-runtime.ts';
import { type StopPodsOptions, stopPods } from '../../node-agent/shutdown/stop-pods.ts';
import { findProcesses, signalProcess, waitForExit } from './processes.ts';

/**
 * The timeout of one call to containerd. Removing a sandbox takes about 0.1 s, but concurrent removals compete for the
 * CPU.
 */
const callTimeoutMs = 20_000;
const concurrentRemovals = 16;
const killTimeoutMs = 10_000;
const namedPods = 3;

export interface EndPodsOptions extends Pick<StopPodsOptions, 'podsRoot' | 'nodeAddress' | 'maxGraceMs'> {
  /** Receives progress and problems. Defaults to standard output. */
  readonly note?: (line: string) => void;
}

/**
 * Gives pods their grace period, limited by `maxGraceMs`, and removes them. Returns the number of pods, and rejects if
 * a call to containerd fails.
 */
export function removeSandboxes(socket: string, options: EndPodsOptions = {}): Promise<number> {
  return endSandboxes(socket, options, true);
}

/**
 * Like `removeSandboxes`, but containerd keeps the records, as after a reboot, so restart counts and exit codes
 * survive.
 */
export function stopSandboxes(socket: string, options: EndPodsOptions): Promise<number> {
  return endSandboxes(socket, options, false);
}

async function endSandboxes(socket: string, options: EndPodsOptions, removes: boolean): Promise<number> {
  if (!removes || options.maxGraceMs !== 0) await stopGracefully(socket, options);
  const client = containerdClient(RuntimeService, socket);
  const call = () => ({ deadline: Date.now() + callTimeoutMs });
  try {
    const { items } = await client.unary(RuntimeService.method.listPodSandbox, {}, call());
    const waiting = items.map((item) => item.id);
    const endNext = async (): Promise<void> => {
      for (let id = waiting.pop(); id !== undefined; id = waiting.pop()) {
        await client.unary(RuntimeService.method.stopPodSandbox, { podSandboxId: id }, call());
        if (removes) await client.unary(RuntimeService.method.removePodSandbox, { podSandboxId: id }, call());
      }
    };
    await Promise.all(Array.from({ length: concurrentRemovals }, endNext));
    return new Set(items.map(({ metadata }) => metadata?.uid)).size;
  } finally {
    client.close();
  }
}

async function stopGracefully(socket: string, options: EndPodsOptions): Promise<void> {
  const { note = (line) => void process.stdout.write(`${line}\n`), ...terms } = options;
  const runtime = createCriRuntime(socket, silentLogger);
  try {
    await stopPods({
      ...terms,
      runtime,
      clock: systemClock,
      onWaiting(pods, leftMs) {
        const more = pods.length > namedPods ? ` and ${pods.length - namedPods} more` : '';
        note(`waiting up to ${Math.ceil(leftMs / 1000)} s for ${pods.slice(0, namedPods).join(', ')}${more} to exit`);
      },
      onProblem: (pod, message) => note(`pod ${pod}, ${message}`),
    });
  } finally {
    runtime.close();
  }
}

/**
 * Kills shims and other processes of this worker's containerd, found by its socket or state directory in their command
 * lines.
 */
export async function killStrays(
  paths: { containerdState(worker: string): string; containerdSocket(worker: string): string },
  worker: string,
): Promise<void> {
  const own = [`${paths.containerdState(worker)}/`, paths.containerdSocket(worker)];
  const strays = findProcesses((args) => args.some((arg) => own.some((path) => arg.startsWith(path))));
  for (const stray of strays) signalProcess(stray, 'SIGKILL');
  await Promise.all(strays.map((stray) => waitForExit(stray, killTimeoutMs)));
}
