/**
 * Follows the node's systemd journal with `journalctl`. The cursor of the last stored event is saved in a file, from
 * which the next start resumes.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { type RunningProgram, startProgram } from '../../lib/process/start-program.ts';
import { decodeText } from '../events/decode-text.ts';
import type { LogRecord, LogSource } from '../record.ts';

const journalFolders = ['/var/log/journal', '/run/log/journal'];
const retryMs = 5_000;
const maxBatchRecords = 1_000;

export interface JournalOptions {
  readonly node: string;
  /** The file in which the cursor is saved. */
  readonly cursorFile: string;
  /** Must resolve only when the records are stored. */
  take(records: readonly LogRecord[]): Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Replaces journalctl in tests. */
  readonly program?: readonly [command: string, ...args: string[]];
}

export function hasJournal(): boolean {
  return journalFolders.some((folder) => existsSync(folder));
}

export class JournalReader {
  readonly #options: JournalOptions;
  readonly #source: LogSource;
  #journalctl: RunningProgram | undefined;
  #cancelTimer: (() => void) | undefined;
  #isStopped = false;
  #done: Promise<void>;

  constructor(options: JournalOptions) {
    this.#options = options;
    this.#source = { kind: 'journal', node: options.node, labels: {}, annotations: {} };
    this.#done = this.#run();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancelTimer?.();
    this.#journalctl?.stop();
    await this.#done;
  }

  async #run(): Promise<void> {
    const { logger, clock } = this.#options;
    try {
      await this.#follow();
    } catch (error) {
      logger.warn({ err: error }, 'cannot read or store journal entries; retrying later');
    }
    if (this.#isStopped) return;
    this.#cancelTimer = clock.setTimer(retryMs, () => {
      this.#done = this.#run();
    });
  }

  async #follow(): Promise<void> {
    const { cursorFile, take, program = ['journalctl'] } = this.#options;
    const cursor = await readFile(cursorFile, 'utf8').catch(() => '');
    const from = cursor === '' ? ['--lines=0'] : [`--after-cursor=${cursor}`, '--lines=all'];
    const [command, ...own] = program;
    const journalctl = startProgram(command, [...own, '--output=json', '--all', '--follow', '--quiet', ...from], {
      timeoutMs: { none: 'it follows the journal until it is stopped' },
      stopSignal: 'SIGTERM',
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    this.#journalctl = journalctl;
    const { child } = journalctl;
    const failed = new Promise<never>((_, reject) => child.once('error', reject));
    const lines = createInterface({ input: child.stdout! });
    let batch: LogRecord[] = [];
    let last = '';
    let writing: Promise<void> | undefined;
    const write = async (): Promise<void> => {
      while (batch.length > 0) {
        const records = batch;
        const upTo = last;
        batch = [];
        await take(records);
        await writeFile(`${cursorFile}.tmp`, upTo, { mode: 0o600, flush: true });
        await rename(`${cursorFile}.tmp`, cursorFile);
      }
      writing = undefined;
    };
    const read = async (): Promise<void> => {
      for await (const line of lines) {
        const record = journalRecord(line, this.#source);
        if (!record) continue;
        batch.push(record.record);
        last = record.cursor;
        writing ??= write();
        // Backpressure: once its pipe is full, journalctl waits.
        if (batch.length >= maxBatchRecords) await writing;
      }
      await writing;
    };
    try {
      await Promise.race([read(), failed]);
    } finally {
      journalctl.stop();
    }
  }
}

type JournalField = string | readonly number[] | readonly string[] | null | undefined;

/** Parses a line of `journalctl --output=json`. Pure. */
export function journalRecord(line: string, source: LogSource): { record: LogRecord; cursor: string } | undefined {
  let entry: Record<string, JournalField>;
  try {
    entry = JSON.parse(line);
  } catch {
    return undefined;
  }
  const cursor = textOf(entry.__CURSOR);
  const fields = {
    ...named('unit', entry._SYSTEMD_UNIT ?? entry.UNIT),
    ...named('identifier', entry.SYSLOG_IDENTIFIER ?? entry._COMM),
    ...named('pid', entry._PID ?? entry.SYSLOG_PID),
    ...named('level', levels[Number(textOf(entry.PRIORITY) || Number.NaN)]),
  };
  return {
    cursor,
    record: {
      source,
      id: createHash('sha256').update(cursor).digest('base64url').slice(0, 22),
      timeNs: BigInt(textOf(entry.__REALTIME_TIMESTAMP) || 0) * 1_000n,
      stream: '',
      text: textOf(entry.MESSAGE),
      fields,
    },
  };
}

const levels = ['emerg', 'alert', 'crit', 'error', 'warning', 'notice', 'info', 'debug'];

function named(name: string, value: JournalField): Record<string, string> {
  const text = textOf(value);
  return text === '' ? {} : { [name]: text };
}

/** journalctl encodes non-UTF-8 fields as byte arrays, and repeated fields as lists. */
function textOf(value: JournalField): string {
  if (typeof value === 'string') return value;
  if (!Array.isArray(value)) return '';
  return typeof value[0] === 'number' ? decodeText(Buffer.from(value as number[])) : String(value[0] ?? '');
}
