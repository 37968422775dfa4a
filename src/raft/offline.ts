/**
 * Offline operations on a member's data directory: inspecting it, replaying its state, seeding it from a state and
 * downgrading its log. RocksDB's lock keeps them out of a directory that is in use.
 */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { makeDirectory } from '../lib/fs/durable-file.ts';
import { decodeConfiguration } from './core/configuration.ts';
import type { Configuration, Entry, SnapshotMeta } from './core/types.ts';
import { LogDirectory } from './log-directory.ts';
import { finishRenewal } from './log-renewal.ts';
import {
  type MemberIdentity,
  reasonOf,
  StorageError,
  type StorageErrorReason,
  storageErrorReason,
} from './log-storage.ts';
import { RocksLogStorage, type RocksLogStorageOptions } from './rocks-log-storage.ts';
import { readSnapshot, SnapshotWriter, snapshotPath } from './snapshot-file.ts';
import type { StateMachine } from './types.ts';

const readBytes = 4 << 20;
const checksumBytes = 4;
const openingBrace = 0x7b;

export interface FolderReport {
  readonly dataDir: string;
  readonly state: 'missing' | 'ok' | 'damaged';
  /**
   * Set if `state` is 'damaged'. Describes why the directory could not be read, which may also be an I/O error or a
   * lock.
   */
  readonly problem?: string;
  /** The problem's reason, if known. Only `corrupt` is proof of damage. */
  readonly problemReason?: StorageErrorReason | undefined;
  readonly identity?: MemberIdentity;
  readonly term: number;
  /** The commit index known to this member. Later entries may be committed too. */
  readonly commitIndex: number;
  readonly snapshotIndex: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

const nothing = { term: 0, commitIndex: 0, snapshotIndex: 0, firstIndex: 0, lastIndex: 0, lastTerm: 0 };

/** Reads the whole snapshot and every entry after it, to detect damage. */
export async function inspectFolder(dataDir: string): Promise<FolderReport> {
  let identity: MemberIdentity | undefined;
  try {
    identity = await readIdentity(dataDir);
    if (!identity) return { dataDir, state: 'missing', ...nothing };
    return await withLog(dataDir, identity, async (log) => {
      const { term, commit } = log.hardState();
      const snapshot = log.snapshot();
      const lastIndex = log.lastIndex();
      const report = {
        dataDir,
        identity: identity!,
        term,
        commitIndex: Math.max(commit, snapshot.index),
        snapshotIndex: snapshot.index,
        firstIndex: log.firstIndex(),
        lastIndex,
        lastTerm: log.term(lastIndex) ?? 0,
      };
      try {
        if (snapshot.index > 0) for await (const _ of readSnapshot(snapshotPath(dataDir, snapshot), snapshot));
        for (const _ of entriesFrom(log, Math.max(snapshot.index + 1, log.firstIndex())));
      } catch (error) {
        return { ...report, ...failed(error) };
      }
      return { ...report, state: 'ok' };
    });
  } catch (error) {
    return { dataDir, ...failed(error), ...(identity && { identity }), ...nothing };
  }
}

function failed(error: unknown): Pick<FolderReport, 'state' | 'problem' | 'problemReason'> {
  return { state: 'damaged', problem: (error as Error).message, problemReason: storageErrorReason(error) };
}

export interface Replayed {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration | undefined;
}

/**
 * Replays the log into a state machine up to its last entry, including entries not known to be committed.
 *
 * @throws StorageError if the log or its snapshot cannot be read
 */
export async function replayFolder(
  dataDir: string,
  identity: MemberIdentity,
  machine: StateMachine<unknown>,
): Promise<Replayed> {
  return withLog(dataDir, identity, async (log) => {
    const snapshot = log.snapshot();
    if (snapshot.index > 0)
      await machine.restore(readSnapshot(snapshotPath(dataDir, snapshot), snapshot), snapshot.index);
    const empty = new Uint8Array();
    let { configuration } = snapshot;
    for (const { index, term, kind, command } of entriesFrom(log, snapshot.index + 1)) {
      if (kind === 'configuration') configuration = decodeConfiguration(command);
      machine.apply({ index, term, command: kind === 'command' ? command : empty });
    }
    const index = log.lastIndex();
    machine.applied(index);
    return { index, term: log.term(index) ?? snapshot.term, configuration };
  });
}

/**
 * Creates a member's data directory with this state, as if it had received a snapshot at `meta.index`.
 *
 * @throws Error if the directory already holds a log or a snapshot
 */
export async function seedFolder(
  dataDir: string,
  identity: MemberIdentity,
  meta: SnapshotMeta,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<void> {
  await makeDirectory(dataDir, 0o777);
  const present = (await readdir(dataDir)).find((name) => name === 'log' || name.startsWith('snapshot-'));
  if (present) throw new Error(`"${dataDir}" already holds Raft data: it contains "${present}"`);
  const writer = await SnapshotWriter.create(dataDir, meta, 'seed');
  try {
    for await (const chunk of chunks) await writer.write(chunk);
  } catch (error) {
    await writer.abort();
    throw error;
  }
  await writer.finish();
  await withLog(
    dataDir,
    identity,
    (log) => {
      const hardState = { term: meta.term, vote: 0, commit: meta.index };
      return new Promise((resolve) => log.write({ hardState, snapshot: meta, sync: true }, () => resolve(undefined)));
    },
    { isReadOnly: false },
  );
}

/**
 * Converts the log to the layout that older versions read. Returns false if there is no log.
 *
 * @throws StorageError
 */
export async function downgradeLog(dataDir: string): Promise<boolean> {
  const identity = await readIdentity(dataDir);
  if (!identity) return false;
  const log = await RocksLogStorage.open(join(dataDir, 'log'), identity, { isReadOnly: true });
  await log.close({ downgrade: true });
  return true;
}

async function withLog<T>(
  dataDir: string,
  identity: MemberIdentity,
  action: (log: RocksLogStorage) => Promise<T>,
  options: RocksLogStorageOptions = { isReadOnly: true },
): Promise<T> {
  const log = await RocksLogStorage.open(join(dataDir, 'log'), identity, options);
  try {
    return await action(log);
  } finally {
    await log.close();
  }
}

function* entriesFrom(log: RocksLogStorage, first: number): Generator<Entry> {
  for (let index = first; index <= log.lastIndex(); ) {
    const entries = log.entries(index, log.lastIndex() + 1, readBytes);
    yield* entries;
    index += entries.length;
  }
}

/**
 * Returns the cluster ID and member ID stored in the log, or undefined if there is no log or it has no such record. The
 * record is JSON. Since format 2, a four-byte checksum precedes it, which is verified when the log is opened.
 */
async function readIdentity(dataDir: string): Promise<MemberIdentity | undefined> {
  const dir = join(dataDir, 'log');
  finishRenewal(dir);
  if (!existsSync(join(dir, 'CURRENT'))) return undefined;
  let directory: LogDirectory | undefined;
  try {
    directory = new LogDirectory(dir);
    const [owner] = await directory.db.getMany([Buffer.from('i')]);
    if (!owner) return undefined;
    // The JSON starts at the fifth byte if that byte is a brace; in format 1 it is a letter of "clusterId". The first
    // byte would be ambiguous, because a checksum may contain a brace.
    const json = owner[checksumBytes] === openingBrace ? owner.subarray(checksumBytes) : owner;
    return JSON.parse(json.toString()) as MemberIdentity;
  } catch (cause) {
    const message = `the Raft log in "${dir}" cannot be opened: ${(cause as Error).message}`;
    throw new StorageError(reasonOf(cause), message, { cause });
  } finally {
    directory?.close();
  }
}
