/**
 * Watches `plugins_registry`, where a plugin registers by creating a socket and deregisters by removing it. A plugin
 * that does not respond is retried, and does not block the others.
 */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type PluginInfo, Registration } from '../gen/kubernetes/pluginregistration/v1/api_pb.ts';
import { backoffMs } from '../lib/async/backoff.ts';
import { KeyedSemaphore } from '../lib/async/keyed-semaphore.ts';
import type { Clock } from '../lib/clock.ts';
import { watchDirectory } from '../lib/fs/watch-directory.ts';
import type { Logger } from '../lib/logger.ts';
import { DriverSocket } from './volumes/csi/driver-socket.ts';

const ANSWER_TIMEOUT_MS = 5_000;
const FIRST_RETRY_MS = 250;
const MAX_RETRY_MS = 30_000;
const MAX_PLUGINS = 200;

/** The values of `PluginInfo.type` that the device code handles. */
export const devicePluginTypes: readonly string[] = ['DevicePlugin', 'DRAPlugin'];

export interface RegisteredPlugin {
  readonly name: string;
  /** Called once, when the plugin's socket is removed or replaced, or when the watcher stops. */
  close(): void;
}

export interface PluginWatcherOptions<P> {
  readonly folder: string;
  /** Whether this watcher handles plugins of this type. Other types are left to another watcher. */
  handles(type: string): boolean;
  /**
   * Connects to a plugin. `endpoint` is the plugin's service socket, as the plugin reports it. @throws Error when the
   * plugin is refused
   */
  connect(info: PluginInfo, endpoint: string): Promise<P>;
  readonly onChange?: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Entry<P> {
  /** Identifies the socket: a plugin that restarts creates a new one. */
  readonly identity: string;
  plugin?: P;
  cancelRetry?: () => void;
}

export class PluginWatcher<P extends RegisteredPlugin> {
  readonly #options: PluginWatcherOptions<P>;
  /** The entries by socket name, oldest first. */
  readonly #entries = new Map<string, Entry<P>>();
  /**
   * Serializes registration attempts per socket name, so that an attempt for a replaced socket cannot finish after the
   * attempt for the new socket.
   */
  readonly #turns = new KeyedSemaphore();
  #stopWatching: (() => void) | undefined;
  #scanning: Promise<void> | undefined;
  #isStale = false;
  #stopped = false;

  constructor(options: PluginWatcherOptions<P>) {
    this.#options = options;
  }

  /** @throws Error when the directory cannot be watched */
  async start(): Promise<void> {
    const { folder, logger } = this.#options;
    this.#stopWatching = watchDirectory(folder, () => void this.#scan(), {
      onPolling: (err) => logger.error({ err }, 'cannot watch the plugin directory'),
    });
    await this.#scan();
  }

  stop(): void {
    this.#stopped = true;
    this.#stopWatching?.();
    for (const name of [...this.#entries.keys()]) this.#forget(name);
  }

  /** Returns the registered plugins, in the order in which their sockets were found. */
  plugins(): P[] {
    return [...this.#entries.values()].flatMap(({ plugin }) => plugin ?? []);
  }

  #scan(): Promise<void> {
    this.#isStale = true;
    this.#scanning ??= this.#read().finally(() => {
      this.#scanning = undefined;
    });
    return this.#scanning;
  }

  async #read(): Promise<void> {
    const { folder, logger, onChange } = this.#options;
    while (this.#isStale && !this.#stopped) {
      this.#isStale = false;
      const found = await socketsIn(folder);
      if (this.#stopped) return;
      if (found.size > MAX_PLUGINS)
        logger.warn(
          { plugins: found.size, MAX_PLUGINS },
          'too many plugin sockets; those beyond the limit are ignored',
        );
      let hasLost = false;
      for (const [name, { identity }] of this.#entries)
        if (found.get(name) !== identity) hasLost = this.#forget(name) || hasLost;
      for (const [name, identity] of [...found].slice(0, MAX_PLUGINS)) {
        if (this.#entries.has(name)) continue;
        const entry: Entry<P> = { identity };
        this.#entries.set(name, entry);
        void this.#attempt(name, entry, 0);
      }
      if (hasLost) onChange?.();
    }
  }

  /** Tries to register the plugin, and schedules a retry on failure. Never rejects. */
  async #attempt(name: string, entry: Entry<P>, failures: number): Promise<void> {
    const { folder, clock, logger, onChange } = this.#options;
    const isCurrent = () => !this.#stopped && this.#entries.get(name) === entry;
    try {
      const plugin = await this.#turns.run(name, async () =>
        isCurrent() ? this.#register(join(folder, name)) : undefined,
      );
      if (!plugin) return;
      if (!isCurrent()) return plugin.close();
      entry.plugin = plugin;
      logger.info({ driver: plugin.name }, 'driver registered');
      onChange?.();
    } catch (error) {
      if (!isCurrent()) return;
      logger[failures === 0 ? 'warn' : 'debug']({ err: error, socket: name }, 'cannot register the plugin, will retry');
      const delayMs = backoffMs(failures, FIRST_RETRY_MS, MAX_RETRY_MS);
      entry.cancelRetry = clock.setTimer(delayMs, () => void this.#attempt(name, entry, failures + 1));
    }
  }

  /**
   * Registers the plugin and notifies it of the outcome. Returns undefined for a plugin of another type. @throws Error
   * when the registration fails
   */
  async #register(path: string): Promise<P | undefined> {
    const socket = new DriverSocket(path);
    // A failed notification does not change the outcome.
    const tell = (pluginRegistered: boolean, error = '') =>
      socket
        .call(Registration.method.notifyRegistrationStatus, { pluginRegistered, error }, ANSWER_TIMEOUT_MS)
        .catch(() => undefined);
    try {
      const info = await socket.call(Registration.method.getInfo, {}, ANSWER_TIMEOUT_MS);
      if (!this.#options.handles(info.type)) return undefined;
      try {
        const plugin = await this.#options.connect(info, info.endpoint || path);
        await tell(true);
        return plugin;
      } catch (error) {
        await tell(false, (error as Error).message);
        throw error;
      }
    } finally {
      socket.close();
    }
  }

  /** Removes the socket's entry. Returns whether it had a registered plugin. */
  #forget(name: string): boolean {
    const { plugin, cancelRetry } = this.#entries.get(name) ?? {};
    this.#entries.delete(name);
    cancelRetry?.();
    plugin?.close();
    if (plugin && !this.#stopped) this.#options.logger.info({ driver: plugin.name }, 'driver gone');
    return plugin !== undefined;
  }
}

async function socketsIn(folder: string): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (const name of await readdir(folder).catch(() => [])) {
    const stats = await stat(join(folder, name)).catch(() => undefined);
    if (stats?.isSocket() && !name.startsWith('.')) found.set(name, `${stats.ino} ${stats.birthtimeMs}`);
  }
  return found;
}
