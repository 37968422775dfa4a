/**
 * A master consists of parts, each of which builds on those started before it. They shut down in reverse order: first
 * all are drained, so that clients move while this master still responds, and then all are stopped.
 */

import type { LoopLoad } from '../../lib/async/loop-load.ts';
import type { Logger } from '../../lib/logger.ts';
import type { MasterConfig, MasterMember } from '../config.ts';
import type { LiveSettings } from '../settings/live-settings.ts';

export interface Part {
  readonly name: string;
  /** Signals clients to move to another master, while work in progress continues. */
  drain?(): void | Promise<void>;
  /** Stops everything that the part has started. Called once. */
  stop?(): void | Promise<void>;
}

/** The context that every part receives. */
export interface MasterContext {
  /**
   * The configuration without the stored cluster settings. Read anything that `trimast config` can change from
   * `settings`.
   */
  readonly config: MasterConfig;
  readonly settings: LiveSettings;
  /** This master's entry in `config.members`. */
  readonly self: MasterMember;
  readonly logger: Logger;
  /** The logger for membership and other matters between masters. */
  readonly clusterLogger: Logger;
  /** The load of the API thread. */
  readonly load: LoopLoad;
  /** Aborts when the shutdown begins, before anything is drained. */
  readonly ending: AbortSignal;
}

export class RunningParts {
  /** The parts in start order. Parts in one row are independent of each other. */
  readonly #rows: (readonly Part[])[] = [];
  readonly #logger: Pick<Logger, 'warn'>;

  constructor(logger: Pick<Logger, 'warn'>) {
    this.#logger = logger;
  }

  add(...row: readonly Part[]): void {
    this.#rows.push(row);
  }

  async drain(): Promise<void> {
    await this.#inReverse('drain');
  }

  async stop(): Promise<void> {
    await this.#inReverse('stop');
  }

  /** A part that fails to shut down does not prevent the others from doing so. */
  async #inReverse(step: 'drain' | 'stop'): Promise<void> {
    for (const row of this.#rows.toReversed()) {
      await Promise.all(
        row.map(async (part) => {
          try {
            await part[step]?.();
          } catch (error) {
            this.#logger.warn(
              { part: part.name, step, error: String(error) },
              'a component of this master did not shut down cleanly',
            );
          }
        }),
      );
    }
  }
}
