/** Runs restic 0.14 or later. Credentials go through its environment, and are removed from its error output. */
import { createHash } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { replaceFile } from '../../lib/fs/durable-file.ts';
import { startProgram } from '../../lib/process/start-program.ts';
import { type Repository, secretKeys } from './repository.ts';

/** Enough for a list of about 100,000 snapshots. */
const maxOutputBytes = 64 * 1024 * 1024;
const maxErrorLines = 4;
const maxLineLength = 300;
/**
 * The timeout for quick commands, such as listing snapshots. Newer restic versions retry an unreachable server for 15
 * minutes.
 */
export const shortTimeoutMs = 3 * 60_000;
const damagedIndex = /<index\/.*invalid data/;
const indexAdvice = 'an index file is damaged: run "restic repair index", or "restic rebuild-index" before restic 0.16';
const inherited = /^(PATH|TMPDIR|SSL_CERT_(FILE|DIR)|(HTTPS?|NO)_PROXY)$/i;

export interface ResticOptions {
  readonly repository: Repository;
  /** A private working directory, which also holds the cache. */
  readonly folder: string;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
  /** A wrapper command that prepares the environment and then runs its remaining arguments. */
  readonly within?: readonly string[] | undefined;
  /** Receives each line of standard output, which is then not returned. */
  readonly onLine?: ((line: string) => void) | undefined;
  /**
   * Receives each line of standard error that `errorText` keeps, with credentials removed. A thrown error has only the
   * last lines.
   */
  readonly onError?: ((text: string) => void) | undefined;
  /** Reads everything from the repository. The cache would hide damage to indexes, snapshots and directories. */
  readonly bypassesCache?: boolean | undefined;
  /** The standard input. */
  readonly input?: string | undefined;
}

/** Returns the standard output. @throws Error with restic's last error lines */
export async function runRestic(args: readonly string[], options: ResticOptions): Promise<string> {
  const { repository, folder, within = [], timeoutMs, onLine } = options;
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const trust = repository.ca === undefined ? [] : [`--cacert=${await writeCa(folder, repository.ca)}`];
  const cache = options.bypassesCache ? ['--no-cache'] : [];
  const [program, ...rest] = [...within, ...interruptedWithParent, 'restic', ...trust, ...cache, ...args];
  const { child, exited } = startProgram(program!, rest, {
    timeoutMs: timeoutMs ?? { none: 'a backup or restore takes as long as its data needs' },
    signal: options.signal,
    cwd: folder,
    input: options.input ?? '',
    // A separate process group lets a signal reach restic through the `within` wrapper.
    hasOwnGroup: true,
    // On SIGINT, restic removes its lock.
    stopSignal: 'SIGINT',
    env: {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => inherited.test(name))),
      ...repository.env,
      RESTIC_REPOSITORY: repository.url,
      RESTIC_CACHE_DIR: join(folder, 'cache'),
      RESTIC_PROGRESS_FPS: '0.5',
    },
  });
  const output: Buffer[] = [];
  let outputBytes = 0;
  if (onLine) createInterface(child.stdout!).on('line', onLine);
  else
    child.stdout!.on('data', (chunk: Buffer) => {
      outputBytes += chunk.length;
      if (outputBytes <= maxOutputBytes) output.push(chunk);
    });
  let errors: string[] = [];
  createInterface(child.stderr!).on('line', (line) => {
    const text = errorText(line, repository);
    if (text !== undefined) options.onError?.(text);
    if (text !== undefined && !errors.includes(text)) errors = [...errors, text].slice(-maxErrorLines);
  });
  const { code, stoppedBy, startError } = await exited;
  if (startError) throw new Error(`cannot run restic: ${startError.message}`, { cause: startError });
  const fail = (why: string) => new Error([`restic ${args[0]} ${why}`, errors.join('; ')].filter(Boolean).join(': '));
  if (stoppedBy === 'timeout') throw fail(`got no result from ${repository.url} in ${timeoutMs! / 1000} s`);
  if (stoppedBy === 'abort') throw fail('was canceled');
  if (code === 127) throw fail('cannot run; install the package "restic"');
  if (code !== 0 && errors.some((text) => damagedIndex.test(text))) errors.push(indexAdvice);
  if (code !== 0) throw fail(code === null ? 'was killed' : 'failed');
  if (outputBytes > maxOutputBytes) throw fail(`printed more than ${maxOutputBytes} bytes`);
  return Buffer.concat(output).toString();
}

/**
 * Runs a command that locks the repository, and retries once after `restic unlock`. That removes only stale locks, such
 * as one left by a killed process.
 */
export async function runLocking(args: readonly string[], options: ResticOptions): Promise<string> {
  try {
    return await runRestic(args, options);
  } catch (error) {
    if (!isLocked(error)) throw error;
    await runRestic(['unlock'], { ...options, within: [], timeoutMs: shortTimeoutMs });
    return runRestic(args, options).catch((cause: Error) => {
      throw isLocked(cause) ? new Error(`${cause.message}. ${lockAdvice}`, { cause }) : cause;
    });
  }
}

const isLocked = (error: unknown) => /already locked/.test((error as Error).message);
const lockAdvice =
  'A lock left by a crashed machine is removed after 30 minutes. If no restic is running anywhere, ' +
  '"restic unlock --remove-all" removes it now';

/** Whether an error's text says that a disk or a bucket is full. */
export function saysFull(text: string): boolean {
  return /no space left|quota|storage ?full|minimum free|insufficient storage/i.test(text);
}

/** Returns restic's version as `major * 1000 + minor`, so 0.14 gives 14. */
export async function resticMinor(options: ResticOptions): Promise<number> {
  const [, major = '0', minor = '0'] = /restic (\d+)\.(\d+)/.exec(await runRestic(['version'], options)) ?? [];
  return Number(major) * 1000 + Number(minor);
}

const interruptedWithParent = process.platform === 'linux' ? ['setpriv', '--pdeathsig', 'INT', '--'] : [];

async function writeCa(folder: string, pem: string): Promise<string> {
  // The file is named by the CA's hash, because jobs share the directory and a restore may read from a server with
  // another CA.
  const file = join(folder, `ca-${createHash('sha256').update(pem).digest('hex').slice(0, 16)}.crt`);
  await replaceFile(file, pem);
  return file;
}

/**
 * Returns the message of a stderr line without credentials, or undefined for blank lines, stack traces and lock
 * details. Pure.
 */
export function errorText(line: string, { env }: Pick<Repository, 'env'>): string | undefined {
  if (/^(\s|$|github\.com\/|main\.|runtime\.|lock was created|storage ID|the `unlock`)/.test(line)) return undefined;
  const secrets = secretKeys.map((key) => env[key]).filter((secret) => secret !== undefined);
  return secrets.reduce((text, secret) => text.replaceAll(secret, '***'), messageOf(line)).slice(0, maxLineLength);
}

function messageOf(line: string): string {
  try {
    const { message, error, item } = JSON.parse(line);
    return [item, message ?? error?.message ?? JSON.stringify(error)].filter(Boolean).join(': ') || line;
  } catch {
    // Most errors are plain text.
    return line;
  }
}
