/**
 * Runs nftables commands under Trimast's own program name: the `nft` program through a symlink or, for some small
 * scripts, the in-process library. The kernel reports the name of the program that changed the rules, so this
 * distinguishes Trimast's changes from those of others.
 */
import { access, constants, mkdir, rm, symlink } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { spawnDependent } from '../../lib/process/dependent-process.ts';
import { tryProgram } from '../../lib/process/run-program.ts';
import { loadNftLibrary } from './nft-library.ts';
import { QuickScripts } from './quick-scripts.ts';

/** At most 15 bytes, the kernel's limit on a process name. */
export const ownProgramName = 'trimast-nft';
const timeoutMs = 60_000;
const maxErrorLength = 600;
const maxListBytes = 256 * 2 ** 20;
const usualFolders = ['/usr/sbin', '/sbin', '/usr/local/sbin', '/usr/bin'];

export interface NftCommand {
  /** Applies a script as one transaction. @throws Error with the start of nft's error output */
  apply(script: string): Promise<void>;
  /** Sends a script to the kernel without committing it. @throws Error as {@link apply} does */
  check?(script: string): Promise<void>;
  /** Lists the table as JSON, without set elements. Returns undefined if the table does not exist. */
  list(family: string, table: string): Promise<string | undefined>;
  /**
   * Calls `onLine` for every line of `nft monitor` until the returned function is called. Calls `ended` if the program
   * cannot start or exits unexpectedly.
   */
  monitor(onLine: (line: string) => void, ended: (reason: string) => void): () => void;
}

/** Creates the symlink in `directory`. @throws Error if `nft` is not installed */
export async function createNftCommand(directory: string): Promise<NftCommand> {
  const program = await findProgram('nft');
  const path = join(directory, ownProgramName);
  await mkdir(directory, { recursive: true });
  await rm(path, { force: true });
  await symlink(program, path);
  const runQuickly = loadNftLibrary(ownProgramName);
  const scripts = new QuickScripts();
  return {
    async apply(script) {
      if (runQuickly && scripts.isQuick(script)) {
        try {
          return runQuickly(script);
        } catch (error) {
          throw new Error(`nft could not load the rules: ${withoutNoise((error as Error).message)}`);
        }
      }
      const { code, error } = await run(path, ['-f', '-'], script);
      if (code !== 0) throw new Error(`nft could not load the rules: ${withoutNoise(error)}`);
      scripts.taken(script);
    },
    async check(script) {
      const { code, error } = await run(path, ['--check', '-f', '-'], script);
      if (code !== 0) throw new Error(`nft could not load the rules: ${withoutNoise(error)}`);
    },
    async list(family, table) {
      const { code, output, error } = await run(path, ['-j', '-t', 'list', 'table', family, table]);
      if (code === 0) return output;
      if (error.includes('No such file or directory')) return undefined;
      throw new Error(`nft cannot list table ${family} ${table}: ${error}`);
    },
    monitor(onLine, ended) {
      const child = spawnDependent(path, ['monitor']);
      let stopped = false;
      let rest = '';
      child.stdout.setEncoding('utf8').on('data', (text: string) => {
        const lines = (rest + text).split('\n');
        rest = lines.pop()!;
        for (const line of lines) onLine(line);
      });
      child.on('error', (error) => !stopped && ended(error.message));
      child.on('exit', (code, signal) => !stopped && ended(`nft monitor exited with status ${signal ?? code}`));
      return () => {
        stopped = true;
        child.kill();
      };
    },
  };
}

/**
 * Shortens nft's error output. It also drops a spurious error that nft 1.0 prints for a map with ports of any protocol,
 * although it accepts the map.
 */
function withoutNoise(error: string): string {
  const lines = error
    .split('\n')
    .filter((line) => line.trim() !== '' && !line.startsWith('internal:0:0-0: Error: conflicting'));
  return lines.join('\n').slice(0, maxErrorLength);
}

async function findProgram(name: string): Promise<string> {
  const folders = [...(process.env.PATH ?? '').split(delimiter), ...usualFolders].filter((folder) => folder !== '');
  for (const folder of folders) {
    const path = join(folder, name);
    if (
      await access(path, constants.X_OK).then(
        () => true,
        () => false,
      )
    )
      return path;
  }
  throw new Error(`the program "${name}" is not installed: Services and network policies need it (package nftables)`);
}

async function run(
  path: string,
  args: readonly string[],
  input = '',
): Promise<{ code: number; output: string; error: string }> {
  const result = await tryProgram(path, args, { input, timeoutMs, maxOutputBytes: maxListBytes });
  const { code, signal, stdout, stderr, startError } = result;
  if (startError) throw startError;
  return {
    code: result.isTruncated ? 1 : (code ?? 1),
    output: stdout,
    error: stderr || `the process ended with ${signal ?? `exit code ${code}`}`,
  };
}
