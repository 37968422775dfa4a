/**
 * `trimast logs NAME`: prints the log of a local cluster's component or, if no component has that name, of a pod.
 * Without a name, it prints the logs of many pods.
 */
import { createReadStream, existsSync, statSync, watch } from 'node:fs';
import { CliError } from '../cli-error.ts';
import { readable } from '../host/log-tail.ts';
import type { DirOption } from '../local-cluster/open-cluster.ts';
import { checkLogOptions } from '../logs/log-options.ts';
import { reachCluster } from '../reach/index.ts';
import { usageError } from '../usage-error.ts';

export interface LogsOptions extends DirOption {
  readonly follow?: boolean | undefined;
  /** How many of the last lines to print; -1 prints all. */
  readonly tail?: number | undefined;
  readonly namespace?: string | undefined;
  readonly container?: string | undefined;
  readonly previous?: boolean | undefined;
  readonly since?: string | undefined;
  readonly sinceTime?: string | undefined;
  readonly timestamps?: boolean | undefined;
  readonly limitBytes?: number | undefined;
  readonly grep?: string | undefined;
  readonly selector?: string | undefined;
  readonly allNamespaces?: boolean | undefined;
  /** Prints a component's log as text instead of JSON. */
  readonly pretty?: boolean | undefined;
  /** For `logs test`: the file of sample lines. */
  readonly input?: string | undefined;
}

/** `second` is a pod's container or, after `test`, the file of a LogPipeline. */
export async function logs(name?: string, second?: string | LogsOptions, options: LogsOptions = {}): Promise<void> {
  // Released callers pass the options in second place.
  if (typeof second === 'object') return logs(name, undefined, second);
  if (options.input !== undefined) {
    if (name !== 'test' || second === undefined)
      throw usageError('--input is valid only in "trimast logs test -f PIPELINE.yaml --input LINES.log"');
    checkLogOptions('a pipeline test', options);
    return (await import('./test-logs.ts')).testLogs(second, options.input);
  }
  if (name === undefined) {
    checkLogOptions('many pods', options);
    return (await import('./search-logs.ts')).searchLogs(options);
  }
  if (second !== undefined && options.container !== undefined)
    throw usageError('specify the container either as an argument or with -c, not both');
  const all = { ...options, container: second ?? options.container };
  const reached = reachCluster(options);
  if (reached.kind === 'folder' && reached.cluster.members.some((member) => member.name === name)) {
    checkLogOptions('a component', all);
    const file = reached.paths.logFile(name);
    if (!existsSync(file)) throw new CliError(`${name} has no log yet: ${file} does not exist`);
    return printLog(file, options);
  }
  checkLogOptions('a pod', all);
  try {
    await (await import('./pod-logs.ts')).podLogs(name, all);
  } catch (error) {
    // If the name is a master's, the error says where its log is. A failure to list the masters is ignored, because
    // only administrators may list them.
    const masters = reached.kind === 'folder' ? [] : await reached.masters().catch(() => []);
    if (!masters.some((master) => master.name === name)) throw error;
    throw usageError(
      `the log of ${name} is on its host: run "journalctl -u trimast-master" there or, without systemd, read /var/log/trimast/master.log`,
    );
  }
}

async function printLog(file: string, options: LogsOptions): Promise<void> {
  const { lastLines } = await import('../host/log-tail.ts');
  const show = (line: string) => process.stdout.write(`${options.pretty ? readable(line) : line}\n`);
  let offset = statSync(file).size;
  if (options.tail !== undefined && options.tail >= 0) lastLines(file, options.tail, 0, Infinity).forEach(show);
  else offset = await printFrom(file, 0, show);
  if (!options.follow) return;
  // Only one read runs at a time. A change during a read triggers another read.
  let reading = false;
  let changed = false;
  const read = async (): Promise<void> => {
    changed = true;
    if (reading) return;
    reading = true;
    while (changed) {
      changed = false;
      if ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) < offset) offset = 0;
      offset = await printFrom(file, offset, show);
    }
    reading = false;
  };
  await new Promise<void>((resolve, reject) => {
    const watcher = watch(file, () => read().catch(reject));
    watcher.once('error', reject);
    process.once('SIGINT', () => {
      watcher.close();
      resolve();
    });
  });
}

/** Prints complete lines from `offset` on, and returns the offset after the last one. */
async function printFrom(file: string, offset: number, show: (line: string) => void): Promise<number> {
  let rest = Buffer.alloc(0);
  let position = offset;
  for await (const chunk of createReadStream(file, { start: offset }) as AsyncIterable<Buffer>) {
    const data = Buffer.concat([rest, chunk]);
    const end = data.lastIndexOf(0x0a);
    if (end >= 0) {
      for (const line of data.toString('utf8', 0, end).split('\n')) show(line);
      position += end + 1;
    }
    rest = data.subarray(end + 1);
  }
  return position;
}
