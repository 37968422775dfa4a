/** The level that the cluster has reached, in the replicated state: `{"level":N}` below a prefix that API clients cannot write. */
import type { Store } from '../../store/types.ts';
import { ConfigError } from '../load-config.ts';
import { knownLevel } from './levels.ts';

export const levelKey = '/registry/trimast/level';
const retryMs = 500;

export class ClusterLevel {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** As this replica knows it. */
  get current(): number {
    const item = this.#store.get(levelKey);
    return item ? (JSON.parse(Buffer.from(item.value).toString('utf8')) as { level: number }).level : 0;
  }

  /** @throws ConfigError when a newer program has brought the cluster to a level that this one does not know */
  check(): void {
    const { current } = this;
    if (current <= knownLevel) return;
    throw new ConfigError(
      `the cluster is at level ${current}, and this version of trimast knows ${knownLevel}: install the version that the other masters have`,
    );
  }

  /** Never goes down. */
  async raise(level: number, fenceTerm: number): Promise<void> {
    const known = this.#store.get(levelKey);
    if (level <= this.current) return;
    await this.#store.transact(
      {
        compare: [{ key: levelKey, target: 'modRevision', operator: '=', operand: known?.modRevision ?? 0 }],
        success: [{ type: 'put', key: levelKey, value: Buffer.from(JSON.stringify({ level })) }],
      },
      { fenceTerm },
    );
  }

  /** Resolves when the cluster is there; false when the signal aborted first. */
  async reached(level: number, signal: AbortSignal): Promise<boolean> {
    while (!signal.aborted) {
      if (this.current >= level) return true;
      await this.#changed(signal);
    }
    return false;
  }

  async #changed(signal: AbortSignal): Promise<void> {
    await new Promise<void>((resolve) => {
      const pause = () => void setTimeout(resolve, retryMs).unref();
      try {
        const watch = this.#store.watch(
          { key: levelKey },
          {
            onEvents() {
              watch.cancel();
              resolve();
            },
            onClose: pause,
          },
        );
        const end = () => {
          watch.cancel();
          resolve();
        };
        signal.addEventListener('abort', end, { once: true });
      } catch {
        // Compacted meanwhile: the next one starts later.
        pause();
      }
    });
  }
}
