/** Creates machines with systemd and the unpacked release archive, and inspects their masters. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from '../cluster.ts';
import { copyPackages } from '../packages.ts';
import type { Machine } from './machine.ts';
import { MachineSet, type SetOptions } from './machine-set.ts';
import { makeWorkerRoot } from './masters.ts';
import { must } from './run.ts';

interface InstalledOptions extends Pick<SetOptions, 'hostFolders' | 'losesUnsyncedWrites'> {
  /** Further Debian packages for the machines. */
  readonly packages?: readonly string[];
}

/** The packages of `copyPackages` are left in the subdirectory `out` of `folder`. */
export async function makeInstalledMachines(
  folder: string,
  names: readonly string[],
  { packages = [], ...options }: InstalledOptions = {},
): Promise<MachineSet> {
  const [root, out] = [join(folder, 'root'), join(folder, 'out')];
  await Promise.all([makeWorkerRoot(root, ['systemd', 'systemd-sysv', ...packages]), copyPackages(out)]);
  const archive = join(out, readdirSync(out).find((name) => name.endsWith('.tar.gz'))!);
  const unpack = `mkdir -p "$1/opt/trimast" && tar -C "$1/opt/trimast" --strip-components=1 -xzf "$2"
    ln -s /opt/trimast/trimast "$1/usr/bin/trimast"`;
  await must('sh', ['-ec', unpack, 'sh', root, archive]);
  const machines = await MachineSet.create(join(folder, 'set'), { names, root, init: '/sbin/init', ...options });
  await Promise.all(machines.machines.map(bootSystemd));
  return machines;
}

/** Powers the machine on, unless it is on, and waits for systemd. */
export async function bootSystemd(machine: Machine): Promise<void> {
  await machine.powerOn();
  await waitFor(
    'systemd',
    async () => (await machine.run('systemctl', 'is-active', 'basic.target')).code === 0,
    120_000,
  );
}

/** Returns the user of the running master, and its capability bounding set as a hexadecimal mask. */
export async function masterProcess(machine: Machine): Promise<{ user: string; capabilities: string }> {
  const script = `pid=$(systemctl show --value -p MainPID trimast-master)
    stat -c %U /proc/$pid; sed -n 's/^CapBnd:\\s*0*\\(.\\)/\\1/p' /proc/$pid/status`;
  const [user, capabilities] = (await machine.must('sh', '-ec', script)).trim().split('\n');
  return { user: user!, capabilities: capabilities! };
}

/** Returns the overall exposure level that `systemd-analyze security` gives the master's unit. */
export async function exposureOf(machine: Machine): Promise<number> {
  const report = await machine.must(
    'systemd-analyze',
    'security',
    '--offline=true',
    '/etc/systemd/system/trimast-master.service',
  );
  return Number(/Overall exposure level for \S+ ([\d.]+)/.exec(report)![1]);
}
