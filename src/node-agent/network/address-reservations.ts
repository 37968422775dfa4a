/**
 * Maintains the reservations of the `host-local` CNI plugin: one file per pod IP, with the sandbox ID and interface. If
 * the directory is lost, the plugin would reassign the addresses of running pods, so it is rebuilt from the running
 * sandboxes.
 */
import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { Logger } from '../../lib/logger.ts';
import type { Runtime } from '../runtime/runtime.ts';

/** Must match the network name in the CNI configuration that the agent writes. */
const NETWORK = 'trimast';
const INTERFACE = 'eth0';

export class AddressReservations {
  readonly #folder: string;
  readonly #runtime: Pick<Runtime, 'list' | 'sandboxIps'>;
  readonly #logger: Logger;
  #restoring: Promise<void> | undefined;
  #released: Promise<void> | undefined;

  constructor(ipamDir: string, runtime: Pick<Runtime, 'list' | 'sandboxIps'>, logger: Logger) {
    this.#folder = join(ipamDir, NETWORK);
    this.#runtime = runtime;
    this.#logger = logger;
  }

  /**
   * Restores the reservations if their directory is missing. Await this before creating a sandbox. @throws Error when
   * the runtime does not respond or a write fails
   */
  async ensure(): Promise<void> {
    this.#released ??= this.#releaseEmpty();
    await this.#released;
    if (!this.#restoring && (await stat(this.#folder).catch(() => undefined))) return;
    this.#restoring ??= this.#restore().finally(() => {
      this.#restoring = undefined;
    });
    await this.#restoring;
  }

  /**
   * Removes the empty reservation files that a power cut can leave. They name no sandbox, so the plugin would never
   * release them. This runs once, before the agent creates its first sandbox, so the plugin is not writing a
   * reservation at the same time.
   */
  async #releaseEmpty(): Promise<void> {
    try {
      for (const name of await readdir(this.#folder)) {
        const file = join(this.#folder, name);
        if (isIP(name) && (await stat(file).catch(() => undefined))?.size === 0) await rm(file, { force: true });
      }
    } catch (err) {
      if ((err as NodeJS.ErrnoException).code !== 'ENOENT')
        this.#logger.warn(
          { err },
          'cannot remove empty pod IP reservation files; their addresses stay unavailable to pods',
        );
    }
  }

  async #restore(): Promise<void> {
    const { sandboxes } = await this.#runtime.list();
    const running = sandboxes.filter(({ ready }) => ready);
    const addresses = await Promise.all(
      running.map(async ({ id }) => ({ id, ips: await this.#runtime.sandboxIps(id) })),
    );
    await mkdir(this.#folder, { recursive: true });
    for (const { id, ips } of addresses)
      for (const ip of ips) await writeFile(join(this.#folder, ip), `${id}\r\n${INTERFACE}`, { mode: 0o600 });
    if (running.length > 0)
      this.#logger.warn(
        { pods: running.length },
        'the pod IP reservation directory was missing; restored the reservations of running pods',
      );
  }
}
