/** Runs a master of a local cluster as systemd would: directly through the launcher, not through `trimast start`. */
import { execFileSync, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from './cluster.ts';

const launcher = join(import.meta.dirname, '../../trimast');

export interface MasterService {
  readonly name: string;
  readonly configFile: string;
  log(): string;
  /**
   * Starts the master. `wrapper` is a command prefix that receives the master's command line as arguments. `trimast
   * down` stops the process.
   */
  start(wrapper?: readonly string[]): ReturnType<typeof spawn>;
}

/** Returns a service for each master. The masters must be running. */
export async function masterServices(cluster: Cluster): Promise<MasterService[]> {
  const masters = (await cluster.status()).members.filter(({ kind }) => kind === 'master');
  return masters.map(({ name, pid }) => {
    const namespace = execFileSync('ip', ['netns', 'identify', String(pid)], { encoding: 'utf8' }).trim();
    const configFile = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').at(-2)!;
    const logFile = join(cluster.dir, 'logs', `${name}.log`);
    return {
      name,
      configFile,
      log: () => readFileSync(logFile, 'utf8'),
      start(wrapper = []) {
        const log = openSync(logFile, 'a');
        const args = [`--net=/run/netns/${namespace}`, ...wrapper, launcher, 'master', '--config', configFile];
        const child = spawn('nsenter', args, { stdio: ['ignore', log, log] });
        closeSync(log);
        return child;
      },
    };
  });
}
