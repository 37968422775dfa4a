/** Reads the host's journal through journalctl. */
import type { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { runProgram } from '../../../lib/process/run-program.ts';
import { startProgram } from '../../../lib/process/start-program.ts';

const TIMEOUT_MS = 30_000;
export const MAX_JOURNAL_BYTES = 64 * 2 ** 20;
const MAX_ERROR_CHARS = 4_096;

/** Returns the systemd units that have entries in the journal. The set is empty on a host without journalctl. */
export async function journalUnits(journalctl: string): Promise<ReadonlySet<string>> {
  const limits = { timeoutMs: TIMEOUT_MS, maxOutputBytes: MAX_JOURNAL_BYTES };
  try {
    return new Set((await runProgram(journalctl, ['--field=_SYSTEMD_UNIT'], limits)).split('\n'));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return new Set();
    throw error;
  }
}

/**
 * Copies journal entries without ending `output`. The HTTP status may already have been sent, so errors and truncation
 * are reported at the end of the output.
 */
export async function copyJournal(journalctl: string, args: readonly string[], output: Writable): Promise<void> {
  const { child, exited, stop } = startProgram(journalctl, ['--utc', '--no-pager', '--output=short-precise', ...args], {
    timeoutMs: TIMEOUT_MS,
    stopSignal: 'SIGTERM',
  });
  let problem = '';
  const note = (text: unknown) => {
    problem = `${problem}${text}`.slice(0, MAX_ERROR_CHARS);
  };
  child.on('error', note);
  child.stderr?.on('data', note);
  async function* limited() {
    let bytes = 0;
    for await (const chunk of child.stdout as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > MAX_JOURNAL_BYTES) stop('output');
      else yield chunk;
    }
    if ((await exited).stoppedBy)
      yield `\nthe output was truncated at the limit of ${TIMEOUT_MS / 1000} s or ${MAX_JOURNAL_BYTES} bytes: narrow the query\n`;
    else yield problem;
  }
  await pipeline(limited, output, { end: false }).finally(() => stop());
}
