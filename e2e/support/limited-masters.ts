/** The masters of a local cluster, each under a cgroup memory limit, as with systemd's MemoryMax. */
import type { ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type Cluster, waitFor } from './cluster.ts';
import { type MasterService, masterServices } from './master-service.ts';

const startTimeoutMs = 120_000;
const isV2 = existsSync('/sys/fs/cgroup/cgroup.controllers');
const cgroupOf = (name: string) => join('/sys/fs/cgroup', isV2 ? '' : 'memory', `e2e-${process.pid}-${name}`);

export class LimitedMasters {
  readonly services: readonly MasterService[];
  /** The masters' processes, in the order of {@link services}. */
  readonly processes: ChildProcess[] = [];
  readonly #cluster: Cluster;

  static async of(cluster: Cluster, limitBytes: number): Promise<LimitedMasters> {
    const masters = new LimitedMasters(cluster, await masterServices(cluster));
    for (const { name } of masters.services) {
      mkdirSync(cgroupOf(name));
      writeFileSync(join(cgroupOf(name), isV2 ? 'memory.max' : 'memory.limit_in_bytes'), String(limitBytes));
    }
    await masters.restart();
    return masters;
  }

  private constructor(cluster: Cluster, services: readonly MasterService[]) {
    this.#cluster = cluster;
    this.services = services;
  }

  get areAlive(): boolean {
    return this.processes.every(({ exitCode, signalCode }) => (exitCode ?? signalCode) === null);
  }

  /** Kills the named master, or all masters, and restarts them under the limit. */
  async restart(only?: string): Promise<void> {
    const chosen = [...this.services.entries()].filter(([, { name }]) => name === (only ?? name));
    for (const [, { name }] of chosen) await this.#cluster.must('kill', name);
    for (const [index, { name, start }] of chosen)
      this.processes[index] = start(['sh', '-c', 'echo $$ >"$0/cgroup.procs" && exec "$@"', cgroupOf(name)]);
    await waitFor('the API', () => this.#cluster.kubectl('get namespaces'), startTimeoutMs);
  }

  expectAllAlive(): void {
    expect(this.processes.map(({ exitCode, signalCode }) => exitCode ?? signalCode)).toEqual([null, null, null]);
    const peaks = this.processes.map(
      ({ pid }) => /VmHWM:\s+(.*)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1],
    );
    console.log(`peak resident memory: ${peaks.join(', ')}`);
  }

  /** Removes the masters' cgroups. The cluster must be down. */
  removeCgroups(): void {
    for (const { name } of this.services) rmdirSync(cgroupOf(name));
  }
}
