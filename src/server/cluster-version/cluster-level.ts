/**
 * Stores the cluster's feature level in the replicated state, as `{"level":N}` under a key that API clients cannot
 * write.
 */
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

  /** The feature level according to this replica, which may be stale. */
  get current(): number {
    const item = this.#store.get(levelKey);
    return item ? (JSON.parse(Buffer.from(item.value).toString('utf8')) as { level: number }).level : 0;
  }

  /** @throws ConfigError if a newer version has raised the cluster to a level that this version does not support */
  check(): void {
    const { current } = this;
    if (current <= knownLevel) return;
    throw new ConfigError(
      `the cluster is at level ${current}, but this version of trimast supports feature levels only up to ${knownLevel}: install the version that the other masters have`,
    );
  }

  /**
   * Raises the cluster's feature level to `level`. Does nothing if it is already that high, or if the stored level
   * changes concurrently.
   */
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

  /** Resolves to true when the cluster has reached `level`, or to false if the signal aborts first. */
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
        // The watch could not start, for example because its revision was compacted. Try again after a pause.
        pause();
      }
    });
  }
}
