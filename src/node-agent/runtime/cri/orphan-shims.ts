/**
 * A containerd that is killed while creating a sandbox can leave a shim that it no longer knows after its restart, and
 * that nothing would ever stop. This finds such shims among the host's processes, and kills those that have no
 * container in two consecutive checks.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as grpc from '@grpc/grpc-js';
import { Containers } from '../../../gen/containerd/services/containers/v1/containers_pb.ts';
import type { Logger } from '../../../lib/logger.ts';
import { CRI_NAMESPACE, containerdClient, grpcCode } from '../containerd-client.ts';

const CALL_TIMEOUT_MS = 10_000;
/** The number of process command lines read per event loop turn, which takes about a millisecond. */
const READ_AT_ONCE = 50;

export interface Shim {
  readonly pid: number;
  readonly id: string;
}

/**
 * Returns the shim ID in a process's arguments, or undefined unless it is a shim in the CRI namespace of the containerd
 * at this socket.
 */
export function shimId(args: readonly string[], socket: string): string | undefined {
  if (!args[0]?.includes('containerd-shim')) return undefined;
  const value = (flag: string) => args[args.indexOf(flag) + 1];
  const isOurs = args.includes('-address') && value('-address') === socket && value('-namespace') === CRI_NAMESPACE;
  return isOurs && args.includes('-id') ? value('-id') : undefined;
}

export class OrphanShims {
  readonly #socket: string;
  readonly #logger: Logger;
  #suspects = new Set<number>();

  constructor(socket: string, logger: Logger) {
    this.#socket = socket;
    this.#logger = logger;
  }

  /**
   * Runs one check, and returns the number of shims killed. `known` has the IDs of all sandboxes. @throws Error when
   * containerd does not respond
   */
  async look(known: ReadonlySet<string>): Promise<number> {
    const unknown = (await this.#shims()).filter(({ id }) => !known.has(id));
    const orphans: Shim[] = [];
    // A shim that was started outside CRI still has a container in containerd, and is not an orphan.
    for (const shim of unknown) if (!(await this.#hasContainer(shim.id))) orphans.push(shim);
    let ended = 0;
    for (const { pid, id } of orphans) {
      if (!this.#suspects.has(pid)) continue;
      this.#logger.warn({ pid, id }, 'killing a containerd shim that has no container');
      try {
        process.kill(pid, 'SIGKILL');
        ended++;
      } catch {
        // The process has already exited.
      }
    }
    this.#suspects = new Set(orphans.map(({ pid }) => pid));
    return ended;
  }

  async #shims(): Promise<Shim[]> {
    const found: Shim[] = [];
    const pids = readdirSync('/proc').map(Number).filter(Number.isInteger);
    for (const [i, pid] of pids.entries()) {
      if (i % READ_AT_ONCE === READ_AT_ONCE - 1) await nextTurn();
      const id = shimId(argumentsOf(pid), this.#socket);
      if (id !== undefined) found.push({ pid, id });
    }
    return found;
  }

  async #hasContainer(id: string): Promise<boolean> {
    const client = containerdClient(Containers, this.#socket);
    try {
      await client.unary(Containers.method.get, { id }, { deadline: Date.now() + CALL_TIMEOUT_MS });
      return true;
    } catch (error) {
      if (grpcCode(error) === grpc.status.NOT_FOUND) return false;
      throw error;
    } finally {
      client.close();
    }
  }
}

/**
 * Reads synchronously, because /proc needs no disk I/O and an asynchronous read costs five times as much. Empty if the
 * process has exited.
 */
function argumentsOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
  } catch {
    return [];
  }
}
