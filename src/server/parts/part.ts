/**
 * A master is made of parts. Each starts on top of those before it, and they end in reverse order: first all are drained, so that clients go elsewhere
 * while this master still answers, then all are stopped.
 */

import type { LoopLoad } from '../../lib/async/loop-load.ts';
import type { Logger } from '../../lib/logger.ts';
import type { MasterConfig, MasterMember } from '../config.ts';
import type { LiveSettings } from '../settings/live-settings.ts';

export interface Part {
  readonly name: string;
  /** Goes on with what has begun, and tells whoever could go elsewhere. */
  drain?(): void | Promise<void>;
  /** Ends what it has started. Called once. */
  stop?(): void | Promise<void>;
}

/** What every part knows. */
export interface MasterContext {
  /** The file alone. Read what `trimast config` can change from `settings`. */
  readonly config: MasterConfig;
  readonly settings: LiveSettings;
  /** This master in the list of the configuration. */
  readonly self: MasterMember;
  readonly logger: Logger;
  /** For what concerns the masters among each other. */
  readonly clusterLogger: Logger;
  /** Of the API thread. */
  readonly load: LoopLoad;
  /** Aborts when the master begins to end, before anything is drained. */
  readonly ending: AbortSignal;
}

export class RunningParts {
  /** In the order of their start; the parts of one row know nothing of each other. */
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

  /** A part that fails to end keeps no other from ending. */
  async #inReverse(step: 'drain' | 'stop'): Promise<void> {
    for (const row of this.#rows.toReversed()) {
      await Promise.all(
        row.map(async (part) => {
          try {
            await part[step]?.();
          } catch (error) {
            this.#logger.warn({ part: part.name, step, error: String(error) }, 'a part did not end cleanly');
          }
        }),
      );
    }
  }
}
