/** A master without data polls the others for their current or proposed epoch, and durably adopts it. */

import { sleep } from '../../lib/async/sleep.ts';
import type { Logger } from '../../lib/logger.ts';
import { adoptEpoch, type KnownEpoch } from '../../raft/index.ts';
import { readEpoch, writeEpoch } from '../cluster/epoch-file.ts';
import type { MasterConfig } from '../config.ts';
import { askStatus, epochsOf } from './ask-status.ts';
import { hasLog } from './data-folder.ts';
import { othersToAsk } from './founding.ts';

const pauseMs = 1_000;

/** Why this master must restart: it adopted another epoch, or its data has appeared. */
export type NewsForBlank = 'epoch' | 'data';

export interface EpochFollower {
  /** Queries all other masters now. Returns undefined if nothing has changed. */
  look(): Promise<NewsForBlank | undefined>;
  stop(): void;
}

/** `onNews` is called at most once, and never after `stop`. */
export function followEpoch(config: MasterConfig, logger: Logger, onNews: (news: NewsForBlank) => void): EpochFollower {
  const begun = config.epoch ?? 1;
  let stopped = false;

  const look = async (): Promise<NewsForBlank | undefined> => {
    const heard = await Promise.all(
      othersToAsk(config).map(async (member) => epochsOf(await askStatus(config, member))),
    );
    if (stopped) return undefined;
    // The data disk may have been mounted late, in which case it is not lost.
    if (hasLog(config.dataDir)) return 'data';
    const known = readEpoch(config);
    const next = heard.flat().reduce<KnownEpoch>((now, one) => adoptEpoch(now, one) ?? now, known);
    if (next !== known) writeEpoch(config, next);
    return next.epoch === begun ? undefined : 'epoch';
  };
  const run = async () => {
    // A new cluster normally bootstraps within this first pause.
    await sleep(pauseMs, { ref: false });
    while (!stopped) {
      const news = await look().catch((error: Error) => {
        logger.warn({ reason: error.message }, "this master could not check or record the cluster's epoch");
        return undefined;
      });
      if (stopped) return;
      if (news) return onNews(news);
      await sleep(pauseMs, { ref: false });
    }
  };
  void run();
  return {
    look,
    stop() {
      stopped = true;
    },
  };
}
