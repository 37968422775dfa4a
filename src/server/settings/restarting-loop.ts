/** A leader loop that restarts when its settings change. */
import type { Logger } from '../../lib/logger.ts';
import type { MasterConfig } from '../config.ts';
import { type LeaderLoop, startLoop } from '../leader-loops.ts';
import type { LiveSettings } from './live-settings.ts';

export interface RestartingLoop {
  readonly name: string;
  /**
   * Whether the loop starts at once with this replica's settings. Otherwise it first waits until this replica has
   * applied all acknowledged changes.
   */
  readonly urgent?: boolean;
  /** Returns the settings that the loop depends on. */
  select(settings: LiveSettings): unknown;
  /** Returns the loops to run, possibly none. A failure is retried. */
  create(config: MasterConfig): readonly LeaderLoop[];
}

export function restartingLoop(settings: LiveSettings, logger: Logger, loop: RestartingLoop): LeaderLoop {
  const { name, urgent = false, select, create } = loop;
  const start: LeaderLoop['start'] = async (context) => {
    await Promise.all(create(settings.current).map((one) => one.start(context)));
  };
  return {
    name,
    urgent,
    async start(context) {
      // Waits for the latest settings: with an outdated `backup.keep`, for example, a new leader would delete backups
      // that must be kept.
      if (!urgent) await settings.sync();
      let run: AbortController | undefined;
      const restart = () => {
        run?.abort();
        run = new AbortController();
        void startLoop({ name, start }, { ...context, signal: AbortSignal.any([context.signal, run.signal]) }, logger);
      };
      settings.onChange(select, context.signal, restart);
      restart();
    },
  };
}
