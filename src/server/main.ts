/**
 * `trimast master`: runs one replica of the control plane until SIGTERM or SIGINT.
 *
 * A master sets its data aside and is rebuilt from the others only on evidence that the data is corrupt or superseded:
 * for example an `isCorrupt` error, a state hash that a majority of voters contradicts, or a disk or epoch that the
 * cluster has replaced. Merely being unreachable, lagging or finding an unknown format does not cause a rebuild.
 */

import { sleep } from '../lib/async/sleep.ts';
import { closeFolder, closeTree } from '../lib/fs/private-directory.ts';
import { createLogger, type Logger, lastWords } from '../lib/logger.ts';
import { beginAnew } from '../lib/process/program.ts';
import { useTlsPolicy } from '../lib/tls/server-policy.ts';
import { watchValidity } from './certificates/validity-watch.ts';
import { CopyError } from './cluster/copy-verdicts.ts';
import { readEpoch, writeEpoch } from './cluster/epoch-file.ts';
import { addressesToAsk, configured } from './cluster/member-directory.ts';
import type { MasterConfig } from './config.ts';
import { listeningAt } from './listening.ts';
import { type Master, startMaster } from './master.ts';
import { beginNextEpoch, decideNextEpoch } from './offline/next-epoch.ts';
import { requireOwnFiles } from './own-files.ts';
import { watchOwnAddress } from './repair/address-watch.ts';
import {
  discardContent,
  endRebuild,
  hasLog,
  holdsNothing,
  newDiskMark,
  pruneSetAside,
  type Rebuild,
  readDisk,
  readRebuild,
  writeDisk,
  writeRebuild,
} from './repair/data-folder.ts';
import { followEpoch, type NewsForBlank } from './repair/follow-epoch.ts';
import { awaitFounding, othersToAsk } from './repair/founding.ts';
import { isCorrupt } from './repair/is-corrupt.ts';
import { rejoin } from './repair/rejoin.ts';
import { type StandIn, startStandIn } from './repair/stand-in.ts';

/** A shutdown is cut short after this long. That is safe, because everything acknowledged is already on disk. */
const stopTimeoutMs = 10_000;
/**
 * How long a master that bootstraps alone waits before serving. It covers the reconnect interval of any former peers.
 */
const aloneMs = 1_000;
/** The delay before a requested restart, which lets the response reach the caller. */
const answerMs = 100;

/** The status that a master reports while it is not serving. */
interface Aside {
  readonly role: string;
  readonly reason: string;
  readonly [more: string]: unknown;
}

/**
 * Runs the master until it is signaled to stop.
 *
 * @param checkNextStart Throws if this master could not start again. Without it, requests to restart are refused.
 */
export async function runMaster(config: MasterConfig, checkNextStart: () => void = refuseRestart): Promise<void> {
  const logger = createLogger(config.name);
  useTlsPolicy(config.tlsPolicy);
  const stop = new AbortController();
  const die = (error: unknown) => {
    if (isCorrupt(error) && canBeRebuilt(config)) restartToRebuild(config, describe(error), logger);
    logger.fatal({ err: error }, 'this master is exiting because of an unexpected error');
    process.exit(1);
  };
  process.on('uncaughtException', die);
  process.on('unhandledRejection', die);
  const stopped = new Promise<void>((resolve) => {
    stop.signal.addEventListener('abort', () => resolve(), { once: true });
  });
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => stop.abort());

  let master: Master | undefined;
  try {
    watchOwnAddress(config, logger);
    requireOwnFiles(config);
    closeData(config, logger);
    await watchValidity(config, logger, stop.signal);
    master = await start(config, checkNextStart, logger, stop.signal);
  } catch (error) {
    if (!stop.signal.aborted) die(error);
  }
  await stopped;
  logger.info('stopping');
  setTimeout(() => process.exit(0), stopTimeoutMs).unref();
  await master?.stop();
  process.exit(0);
}

/** Restricts the data directory to this user, including files that an earlier version left readable by others. */
function closeData({ dataDir }: MasterConfig, logger: Logger): void {
  process.umask(0o077);
  closeFolder(dataDir);
  for (const problem of closeTree(dataDir))
    logger.warn(
      { problem },
      'cannot restrict access to the data directory: other users of this machine may be able to read it',
    );
}

/** Returns undefined if the master was stopped during startup, or is a copy that must not serve. */
async function start(
  config: MasterConfig,
  checkNextStart: () => void,
  logger: Logger,
  signal: AbortSignal,
): Promise<Master | undefined> {
  // A new epoch changes the configuration, so the process restarts to load it.
  if (await beginNextEpoch(config, logger)) beginAnew();
  let rebuild = beginRebuild(config, logger);
  let standIn: StandIn | undefined;
  let refusal: string | undefined;
  const self = config.members.find((member) => member.id === config.memberId)!;
  const standAside = async (state: () => Aside) => {
    standIn = await startStandIn(listeningAt(config.listen, self.apiAddress), config.tls, () => {
      const { reason, ...more } = state();
      const position = { leaderId: 0, term: 0, appliedIndex: 0, commitIndex: 0, revision: 0 };
      return { reason, status: { name: self.name, memberId: self.id, ...position, ...more, problem: reason } };
    });
  };
  const withoutData = () => (holdsNothing(config.dataDir) ? { withoutData: readEpoch(config) } : {});
  const beginAgain = (news: NewsForBlank) => {
    const reason =
      news === 'data' ? 'its data has appeared: the disk was mounted late' : 'its cluster has moved to another epoch';
    lastWords(logger).warn({ reason }, 'restarting this master');
    beginAnew();
  };
  if (rebuild?.phase === 'copy') {
    const { reason, since } = rebuild;
    const full = `${reason}. This host has not been serving since ${since}. If the other host is permanently gone, empty ${config.dataDir}: this host then joins in its place. To run it as an additional master, also give it its own name, ID and certificate`;
    logger.error({ since }, full);
    await standAside(() => ({ role: 'copy', reason: full, since }));
    return undefined;
  }
  let disk = readDisk(config.dataDir);
  let beginsAlone = false;
  if (!rebuild && !hasLog(config.dataDir) && !disk.founders) {
    const peer = { id: self.id, name: self.name, address: self.raftAddress, disk: disk.mark };
    let aside: Aside = { role: 'blank', reason: 'it has no data and asks the others for theirs', blank: peer };
    // A sole master has no peers that would query its status.
    if (othersToAsk(config).length > 0) await standAside(() => ({ ...aside, ...withoutData() }));
    const epochs = followEpoch(config, logger, beginAgain);
    const founding = await awaitFounding(config, peer, logger, signal, (reason) => {
      aside = { ...aside, reason };
    });
    epochs.stop();
    if (!founding) {
      await standIn?.close();
      return undefined;
    }
    if (founding.type === 'begin') {
      const { members } = founding;
      disk = { ...disk, founders: members };
      writeDisk(config.dataDir, disk);
      aside = { role: 'founding', reason: 'the cluster is being bootstrapped', configuration: members };
      logger.info({ members: members.map(({ name }) => name) }, 'bootstrapping a new cluster');
      beginsAlone = members.length === 1;
    } else {
      await standIn?.close();
      standIn = undefined;
      logger.warn(
        { others: founding.others },
        'this master has no data, but a cluster already exists: assuming that the disk was lost, and rejoining',
      );
      rebuild = beginJoin(config.dataDir);
    }
  }
  if (rebuild) {
    await standAside(() => {
      const { reason, since } = rebuild!;
      const reasonNow = `rebuilding since ${since}: ${reason}${refusal ? `; not readmitted yet: ${refusal}` : ''}`;
      return { role: 'rebuilding', reason: reasonNow, since, ...withoutData() };
    });
  }
  const askToRejoin = async ({ reason, disk: mark = disk.mark }: Rebuild): Promise<boolean> => {
    const tell = (why: string) => {
      refusal = why;
    };
    try {
      return await rejoin(config, reason, logger, signal, tell, mark);
    } catch (error) {
      if (error instanceof CopyError) stopServingAsCopy(config, error.message, logger);
      throw error;
    } finally {
      refusal = undefined;
    }
  };
  if (rebuild?.phase === 'outdated') {
    if (!(await askToRejoin(rebuild))) return undefined;
    writeRebuild(config.dataDir, { ...rebuild, phase: 'discard' });
    beginAnew();
  }
  if (rebuild?.phase === 'fill' && rebuild.address === undefined) {
    // An operator has already admitted this master, so only its address is recorded. A rejoin request would undo a
    // pending replacement, or promote a learner.
    rebuild = { ...rebuild, address: self.raftAddress };
    writeRebuild(config.dataDir, rebuild);
  }
  if (rebuild && (rebuild.phase === 'join' || rebuild.address !== self.raftAddress)) {
    const epochs = rebuild.phase === 'join' ? followEpoch(config, logger, beginAgain) : undefined;
    if (!(await askToRejoin(rebuild))) return undefined;
    const news = await epochs?.look();
    if (news) beginAgain(news);
    epochs?.stop();
    rebuild = { ...rebuild, phase: 'fill', address: self.raftAddress };
    writeRebuild(config.dataDir, rebuild);
  }
  const master = await startMaster(config, logger, {
    join: rebuild !== undefined,
    disk: disk.mark,
    founders: disk.founders,
    signal,
    async beforeServing() {
      // Pauses before serving a new single-master cluster. If this master has only lost its disk, its former peers
      // connect during the pause and reveal that, before clients can see an empty cluster.
      if (beginsAlone) await sleep(aloneMs);
      await standIn?.close();
      standIn = undefined;
      if (!rebuild) return;
      pruneSetAside(config.dataDir);
      endRebuild(config.dataDir);
      logger.info(
        { reason: rebuild.reason, since: rebuild.since },
        'rebuilt from the others: this master serves again',
      );
    },
    onBroken(reason) {
      if (canBeRebuilt(config)) restartToRebuild(config, reason, logger);
      logger.fatal({ reason }, 'the data of the only master is damaged: restore a backup');
      process.exit(1);
    },
    onCopy: (reason) => stopServingAsCopy(config, reason, logger),
    onReplaced: (reason) => restartToRebuild(config, reason, logger),
    onOutdated(reason) {
      const since = new Date().toISOString();
      writeRebuild(config.dataDir, {
        phase: 'outdated',
        reason,
        since,
        address: self.raftAddress,
        disk: newDiskMark(),
      });
      lastWords(logger).warn(
        { reason },
        'this master is restarting to request a rebuild, and keeps its data until a quorum agrees',
      );
      beginAnew();
    },
    onNextEpoch(epoch) {
      decideNextEpoch(config, epoch);
      lastWords(logger).warn(
        { epoch },
        'too few masters for a quorum have data: this master restarts as the only member of a new epoch',
      );
      beginAnew();
    },
    onEpochBegun(epoch, reason) {
      writeRebuild(config.dataDir, { phase: 'discard', reason, since: new Date().toISOString() });
      writeEpoch(config, { epoch });
      lastWords(logger).error({ reason }, 'this master stops serving and is rebuilt from the others');
      beginAnew();
    },
    onStateLost(reason) {
      lastWords(logger).error({ reason }, 'this master restarts to reload its state from disk');
      beginAnew();
    },
    onRestart() {
      checkNextStart();
      logger.info('restart requested');
      setTimeout(() => void stopAndRestart(), answerMs);
    },
    async onRemoved() {
      const reason = `${self.name} was removed from the cluster; add it with "trimast member add" or stop it`;
      logger.warn(reason);
      await standAside(() => ({ role: 'removed', reason }));
    },
  });
  const stopAndRestart = async () => {
    // The stop may be cut short, because everything acknowledged is already on disk.
    await Promise.race([master?.stop(), sleep(stopTimeoutMs)]);
    beginAnew();
  };
  return master;
}

/**
 * Returns the pending rebuild, or undefined if there is none. Begins one for a joining master without a log, and moves
 * the data aside if the rebuild is in the `discard` phase.
 */
function beginRebuild(config: MasterConfig, logger: Logger): Rebuild | undefined {
  const { dataDir } = config;
  let rebuild = readRebuild(dataDir);
  if (!rebuild && (config.join || config.found === false) && !hasLog(dataDir)) {
    rebuild = beginJoin(dataDir);
  }
  if (rebuild?.phase === 'outdated' && rebuild.address !== configured(config, config.memberId)?.raftAddress) {
    // The master is back at its former address, so its data may be valid again.
    endRebuild(dataDir);
    return undefined;
  }
  if (rebuild?.phase === 'discard') {
    const aside = discardContent(dataDir, new Date(rebuild.since), rebuild.reason);
    if (rebuild.disk !== undefined) writeDisk(dataDir, { mark: rebuild.disk });
    logger.warn({ reason: rebuild.reason, aside }, "this master's data cannot be trusted and was moved aside");
    rebuild = { phase: 'join', reason: rebuild.reason, since: rebuild.since };
    writeRebuild(dataDir, rebuild);
  }
  return rebuild;
}

/** Records that this master must request to join the cluster. */
function beginJoin(dataDir: string): Rebuild {
  const rebuild: Rebuild = { phase: 'join', reason: 'its data folder is empty', since: new Date().toISOString() };
  writeRebuild(dataDir, rebuild);
  return rebuild;
}

function canBeRebuilt(config: MasterConfig): boolean {
  return addressesToAsk(config).length > 0;
}

function restartToRebuild(config: MasterConfig, reason: string, logger: Logger): never {
  writeRebuild(config.dataDir, { phase: 'discard', reason, since: new Date().toISOString() });
  lastWords(logger).error({ reason }, 'this master stops serving and is rebuilt from the others');
  beginAnew();
}

function stopServingAsCopy(config: MasterConfig, reason: string, logger: Logger): never {
  writeRebuild(config.dataDir, { phase: 'copy', reason, since: new Date().toISOString() });
  lastWords(logger).error(
    { reason },
    'this host is a copy of a master that is running on another host: it stops serving',
  );
  beginAnew();
}

function describe(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function refuseRestart(): never {
  throw new Error('this master was started without a check of its next start: restart it on its host');
}
