/**
 * Delays the frames that an interface in a network namespace sends, so the round trip between two hosts grows by the
 * sum of their delays. It uses `tc netem` where the kernel has it, and `src/chaos/shims/relay.c` elsewhere. Neither
 * touches the bridge: a bridge changes its MAC address with its ports, which cuts hosts off until their ARP entries
 * expire.
 */

import { startProgram } from '../../lib/process/start-program.ts';
import { CliError } from '../cli-error.ts';
import { run, tryRun } from '../host/run.ts';
import { buildTool } from './native-tool.ts';

export interface LinkDelayOptions {
  /**
   * The path of the network namespace, such as `/run/netns/NAME` or `/proc/PID/ns/net`. One interface per namespace can
   * be delayed at a time.
   */
  readonly namespacePath: string;
  readonly device: string;
  readonly delayMs: number;
  readonly jitterMs?: number;
  /** The percentage of frames that are not delayed, and so overtake the others. */
  readonly reorderPercent?: number;
  /** The relay is compiled into this directory if it is needed. */
  readonly toolDir: string | (() => Promise<string>);
}

export interface LinkDelay {
  /**
   * Removes the delay. Call it before this process exits. It also succeeds when the interface or the namespace is gone.
   */
  remove(): Promise<void>;
}

const maxQueuedFrames = 20_000;
const tap = 'trimast-delay';

export async function delayLink(options: LinkDelayOptions): Promise<LinkDelay> {
  const { namespacePath, device, delayMs, jitterMs = 0, reorderPercent = 0 } = options;
  const reorder = reorderPercent > 0 ? ` reorder ${reorderPercent}%` : '';
  const netem = `netem limit ${maxQueuedFrames} delay ${delayMs}ms ${jitterMs}ms${reorder}`;
  const result = await tryRun('nsenter', batch(namespacePath, 'tc'), `qdisc replace dev ${device} root ${netem}\n`);
  return result.exitCode === 0 ? { remove: () => deleteQdisc(options, 'root') } : delayByRelay(options);
}

async function delayByRelay(options: LinkDelayOptions): Promise<LinkDelay> {
  const { namespacePath, device } = options;
  const stopRelay = await startRelay(options);
  const remove = () => deleteQdisc(options, 'clsact').finally(stopRelay);
  const redirect = `u32 match u32 0 0 action mirred egress redirect dev ${tap}`;
  try {
    await run(
      'nsenter',
      batch(namespacePath, 'ip'),
      `link set ${tap} arp off multicast off txqueuelen ${maxQueuedFrames} up\n`,
    );
    await run(
      'nsenter',
      batch(namespacePath, 'tc'),
      `qdisc add dev ${device} clsact\nfilter add dev ${device} egress protocol all ${redirect}\n`,
    );
  } catch (error) {
    await remove();
    throw error;
  }
  return { remove };
}

/** Resolves, once the tap device exists, to a function that stops the relay. */
async function startRelay(options: LinkDelayOptions): Promise<() => Promise<void>> {
  const { namespacePath, device, delayMs, jitterMs = 0, reorderPercent = 0, toolDir } = options;
  const numbers = [delayMs * 1_000, jitterMs * 1_000, reorderPercent].map((value) => String(Math.round(value)));
  const program = await buildTool('relay', typeof toolDir === 'string' ? toolDir : await toolDir());
  const args = [`--net=${namespacePath}`, program, tap, device, ...numbers];
  // Detached, so that Ctrl-C does not stop it while frames are still redirected to it.
  const timeoutMs = { none: 'the relay runs until its input is closed' };
  const { child: relay, exited } = startProgram('nsenter', args, { timeoutMs, hasOwnGroup: true, stdio: 'pipe' });
  let stderr = '';
  relay.stderr!.on('data', (chunk) => {
    stderr += chunk;
  });
  await new Promise((resolve, reject) => {
    relay.stdout!.once('data', resolve);
    relay.once('error', reject);
    relay.once('close', () =>
      reject(new CliError(`cannot add a delay to ${device} in ${namespacePath}: ${stderr.trim()}`)),
    );
  });
  return async () => {
    relay.stdin!.destroy();
    await exited;
  };
}

async function deleteQdisc({ namespacePath, device }: LinkDelayOptions, qdisc: 'root' | 'clsact'): Promise<void> {
  const tc = (line: string) => tryRun('nsenter', batch(namespacePath, 'tc'), `${line}\n`);
  const { exitCode, stderr } = await tc(`qdisc delete dev ${device} ${qdisc}`);
  if (exitCode !== 0 && /netem|clsact/.test((await tc(`qdisc show dev ${device}`)).stdout))
    throw new CliError(`cannot remove the delay from ${device} in ${namespacePath}: ${stderr.trim()}`);
}

function batch(namespacePath: string, program: 'ip' | 'tc'): string[] {
  return [`--net=${namespacePath}`, program, '-batch', '-'];
}
