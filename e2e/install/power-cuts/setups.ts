/** Power cuts in `init`, `join` and `upgrade`. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { bootSystemd } from '../../support/machines/installed.ts';
import type { Machine } from '../../support/machines/machine.ts';
import { must } from '../../support/machines/run.ts';
import { Release } from '../../support/released.ts';
import { appears, type Cut, command, exists, prints, type Steps } from './cut.ts';
import type { Lab } from './lab.ts';

export const released = '21eb6bf';
export const lastLineOfInit = /^Here: export KUBECONFIG/m;
const units = '/etc/systemd/system';

const workerSteps = (machine: Machine): Steps => ({
  'containerd listens': exists(machine, '/run/trimast/containerd.sock'),
  'an image is being unpacked': appears(machine, '/var/lib/trimast/containerd/*.overlayfs/snapshots/*/fs/*'),
  'the agent is configured': exists(machine, '/etc/trimast/agent.json'),
  "the agent's unit exists": exists(machine, `${units}/trimast-agent.service`),
});

export async function init(lab: Lab, cut: Cut): Promise<void> {
  const { m1 } = lab;
  await lab.wipe();
  const words = ['trimast', 'init', '--worker'];
  const { isAfter } = await cut.interrupt(m1, () => command(m1, words, lastLineOfInit), {
    'the first key exists': exists(m1, '/etc/trimast/pki/service-account.key'),
    'the CA key exists': exists(m1, '/etc/trimast/pki/ca.key'),
    "the master's key exists": exists(m1, '/etc/trimast/pki/m1.key'),
    'the setup is recorded': exists(m1, '/etc/trimast/setup.json'),
    "the master's unit exists": exists(m1, `${units}/trimast-master.service`),
    'the log exists': exists(m1, '/var/lib/trimast/master/log'),
    'the master has acknowledged objects': async (output) => {
      if (!output.includes('the master answers')) return false;
      return (await lab.addObjects()) !== undefined;
    },
    ...workerSteps(m1),
  });
  if (!isAfter) await m1.must(...words);
  await lab.expectIntact();
}

export const joinWorker = (lab: Lab, cut: Cut): Promise<void> =>
  joinAs('worker', lab, cut, (machine) => ({
    "the node's key exists": appears(machine, '/etc/trimast/pki/*.key'),
    ...workerSteps(machine),
  }));

export const joinMaster = (lab: Lab, cut: Cut): Promise<void> =>
  joinAs('master', lab, cut, (machine) => ({
    'the first key is copied': appears(machine, '/etc/trimast/pki/*.key'),
    'the setup is recorded': exists(machine, '/etc/trimast/setup.json'),
    "the master's unit exists": exists(machine, `${units}/trimast-master.service`),
    'the log exists': exists(machine, '/var/lib/trimast/master/log'),
    'the master votes': prints('caught up and votes'),
    'the agent is configured': exists(machine, '/etc/trimast/agent.json'),
  }));

async function joinAs(role: string, lab: Lab, cut: Cut, steps: (machine: Machine) => Steps): Promise<void> {
  await lab.ensureCluster();
  const isMaster = role === 'master';
  const machine = lab.machines.add(`seed-${cut.seed}`);
  await bootSystemd(machine);
  const created = await lab.trimast('token', 'create', ...(isMaster ? ['--master'] : []));
  const token = new RegExp(`${role}\\.\\S+`).exec(created)![0];
  const words = ['trimast', 'join', lab.m1.address, '--token', token, ...(isMaster ? ['--worker'] : [])];

  const { isAfter } = await cut.interrupt(machine, () => command(machine, words, /^Done\.$/m), steps(machine));
  if (!isAfter) await machine.must(...words);
  // With two voters, the writes of this check need the new master.
  await lab.expectIntact(machine);
  if (isMaster) {
    const { members } = JSON.parse(await machine.must('trimast', 'member', 'list', '-o', 'json'));
    expect(members.map(({ role }: { role: string }) => role === 'learner')).toEqual([false, false]);
    await lab.trimast('member', 'remove', machine.name);
  }
  await lab.machines.takeOut(machine.name);
  await lab.trimast('node', 'remove', machine.name, '--force');
}

/** Returns the Debian package of the previous release, which is built on first use. */
async function releasedPackage({ shared }: Lab): Promise<string> {
  const find = () => readdirSync(shared).find((name) => name.endsWith('.deb'));
  if (find() === undefined) {
    const release = new Release(released);
    const args = ['package', '--quick', '--format', 'deb', '--out', shared];
    await must(join(release.folder, 'trimast'), args).finally(() => release.remove());
  }
  return join(shared, find()!);
}

export async function upgrade(lab: Lab, cut: Cut): Promise<void> {
  const { m1 } = lab;
  await lab.wipe();
  await m1.must('dpkg', '--force-unsafe-io', '--install', await releasedPackage(lab));
  await lab.trimast('init', '--worker');
  await lab.startKeeper();
  await lab.addObjects();
  // The previous release does not sync what it installs. On a real host, that has long reached the disk.
  await m1.must('sync', '--file-system', '/var/lib');
  await m1.must('dpkg', '--install', join(lab.shared, '../out/next.deb'));
  const words = ['trimast', 'upgrade'];

  const { output } = await cut.interrupt(m1, () => command(m1, words, /^Every member runs/m), {
    'the backup is being written': appears(m1, '/var/lib/trimast/backups/{*,.*}'),
    'the backup is verified': prints('Backup verified'),
    'the master restarts': await restarts(m1, 'master'),
    'the master is healthy': prints('master m1 runs'),
    'the agent restarts': await restarts(m1, 'agent'),
  });
  await lab.expectIntact();
  const again = await m1.must(...words);
  for (const member of ['master', 'agent']) expect(again).toMatch(new RegExp(`${member} m1 runs .*1\\.1`));
  const [, backup] = /Backup verified: (\S+)/.exec(output) ?? [];
  if (backup !== undefined) await lab.trimast('backup', 'verify', backup);
}

/** The step at which a service has replaced its program, whose file the installation of the package had deleted. */
async function restarts(machine: Machine, service: string): Promise<() => boolean> {
  const pid = (await machine.must('systemctl', 'show', '--value', '-p', 'MainPID', `trimast-${service}`)).trim();
  const program = machine.hostPath(`/proc/${pid}/exe`);
  const inode = () => statSync(program, { throwIfNoEntry: false })?.ino;
  const before = inode();
  return () => inode() !== before;
}
