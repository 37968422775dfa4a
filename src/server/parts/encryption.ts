/**
 * Wraps the store so that higher parts read and write plaintext, while selected resources, such as Secrets, are
 * encrypted at rest.
 */
import { Encryption } from '../../apiserver/encryption/index.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { systemClock } from '../../lib/clock.ts';
import type { ObjectStore } from '../../store/types.ts';
import { levels } from '../cluster-version/levels.ts';
import type { LeaderLoop } from '../leader-loops.ts';
import { askStatus } from '../repair/ask-status.ts';
import type { Consensus } from './consensus.ts';
import type { Members } from './members.ts';
import type { MasterContext, Part } from './part.ts';

const forgetPauseMs = 3_000;

export interface ReadableStore extends Part {
  /** The store with transparent encryption. */
  readonly objects: ObjectStore;
  readonly encryption: Encryption;
  readonly loop: LeaderLoop;
}

/** @throws Error for a key or a configuration that cannot be used */
export async function startEncryption(
  { config, logger, ending }: MasterContext,
  { store, raft }: Consensus,
  { level, directory }: Members,
): Promise<ReadableStore> {
  const { keyFile, configurationFile } = config.apiServer?.encryption ?? {};
  // Cached once true, because writes check it often and the cluster's feature level never decreases.
  let isKnown = false;
  const mayWrite = () => {
    isKnown ||= level.current >= levels.encryptedValues;
    return isKnown;
  };
  // Discarding the log briefly blocks a member's writes, so members do it at staggered times.
  const forgetLog = async (index: number) => {
    const place = raft.members().filter(({ id }) => id < config.memberId).length;
    await sleep(place * forgetPauseMs, { signal: ending });
    await raft.forget(index);
  };
  const encryption = new Encryption({
    store,
    forgetLog,
    keyFiles: { serviceAccountKeyFile: config.serviceAccountKeyFile, keyFile },
    askOthers: () =>
      Promise.all(
        directory.others().map(async (member) => ({
          name: member.name,
          keyIds: (await askStatus(config, member))?.wrappingKeyIds,
        })),
      ),
    configurationFile,
    mayWrite,
    clock: systemClock,
    logger: logger.child({ part: 'encryption' }),
  });
  await encryption.ready();
  const { problem } = encryption;
  if (problem !== undefined)
    logger.error(
      { problem },
      'Secrets cannot be read on this master: give it the same serviceAccountKeyFile and apiServer.encryption.keyFile as the other masters',
    );
  return {
    name: 'encryption',
    objects: encryption.store,
    encryption,
    loop: { name: 'encryption', start: (context) => void encryption.keepCurrent(context) },
    stop: () => encryption.close(),
  };
}
