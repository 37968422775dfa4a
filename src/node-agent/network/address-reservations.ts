/**
 * Maintains the reservations of the `host-local` CNI plugin: one file per pod IP, with the sandbox ID and interface. If
 * the directory is lost, the plugin would reassign the addresses of running pods, so it is rebuilt from the running
 * sandboxes.
 */
import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { Logger } from '../../lib/logger.ts';
import { onceAfterReboot, readBoot } from '../host/boot.ts';
import { removeCniResults } from '../runtime/cri/cni-results.ts';
import type { Runtime } from '../runtime/runtime.ts';

/** Must match the network name in the CNI configuration that the agent writes. */
const NETWORK = 'trimast';
const INTERFACE = 'eth0';
const sandboxIdPattern = /^[0-9a-f]{64}$/;

/** Only tests pass others. */
export interface ReservationHost {
  readBoot(): Promise<string | undefined>;
  removeCniResults(sandboxId: string): Promise<void>;
}

export class AddressReservations {
  readonly #folder: string;
  readonly #runtime: Pick<Runtime, 'list' | 'sandboxIps'>;
  readonly #logger: Logger;
  readonly #host: ReservationHost;
  readonly #bootFile: string;
  #restoring: Promise<void> | undefined;
  #released: Promise<void> | undefined;

  constructor(
    ipamDir: string,
    runtime: Pick<Runtime, 'list' | 'sandboxIps'>,
    logger: Logger,
    host: ReservationHost = { readBoot, removeCniResults },
  ) {
    this.#host = host;
    this.#bootFile = join(ipamDir, 'boot');
    this.#folder = join(ipamDir, NETWORK);
    this.#runtime = runtime;
    this.#logger = logger;
  }

  /**
   * Restores the reservations if their directory is missing. Await this before creating a sandbox. @throws Error when
   * the runtime does not respond or a write fails
   */
  async ensure(): Promise<void> {
    this.#released ??= this.#releaseEmpty().then(() => this.#releaseAfterReboot());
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

  /**
   * Releases the addresses of sandboxes that died with the last boot, which the runtime lists as stopped or not at all.
   * Nothing else would, because the plugin releases an address only when the runtime stops its sandbox.
   * Like `#releaseEmpty`, this runs before the agent creates its first sandbox. After a failure, the next agent process
   * tries again.
   */
  async #releaseAfterReboot(): Promise<void> {
    const release = async () => {
      const isReady = new Map((await this.#runtime.list()).sandboxes.map(({ id, ready }) => [id, ready]));
      for (const ip of (await readdir(this.#folder).catch(() => [])).filter((name) => isIP(name))) {
        const file = join(this.#folder, ip);
        const owner = (await readFile(file, 'utf8').catch(() => undefined))?.split(/\s/)[0];
        if (owner === undefined || isReady.get(owner)) continue;
        if (!isReady.has(owner) && sandboxIdPattern.test(owner)) await this.#host.removeCniResults(owner);
        await rm(file, { force: true });
        this.#logger.info({ ip }, 'released the pod IP of a sandbox that did not survive the reboot');
      }
    };
    try {
      await onceAfterReboot(this.#bootFile, await this.#host.readBoot(), release);
    } catch (err) {
      this.#logger.warn({ err }, 'cannot release the pod IPs of dead sandboxes; they stay unavailable to pods');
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
