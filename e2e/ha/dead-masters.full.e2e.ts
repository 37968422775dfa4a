/**
 * Runs masters on separate machines. Dead masters are replaced from a workstation and from another master, and all
 * masters switch to host names while the cluster serves.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import type { MachineSet } from '../support/machines/machine-set.ts';
import { installMasters, joinLine, launcher, makeMachines } from '../support/machines/masters.ts';
import { addressOf } from '../support/machines/network.ts';
import { succeeded } from '../support/machines/run.ts';

const work = mkdtempSync(join(tmpdir(), 'trimast-dead-'));
const kubeconfig = join(work, 'kubeconfig');
let machines: MachineSet;

const trimast = (machine: string, ...args: string[]) => machines.get(machine).must(launcher, ...args);
/** Runs a command on a machine outside the cluster that has only a kubeconfig. */
const workstation = async (...args: string[]) => {
  const command = [launcher, ...args, '--kubeconfig', kubeconfig];
  return succeeded(command, await machines.client(...command));
};
/** Creates a ConfigMap, trying these masters in order until one accepts the write. */
const write = async (name: string, masters: readonly string[]) => {
  const file = join(work, 'object.json');
  writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } }));
  for (const master of masters) {
    const own = join(work, `kubeconfig-${master}`);
    writeFileSync(
      own,
      readFileSync(kubeconfig, 'utf8').replace(/https:[^:]+:/, `https://${machines.get(master).address}:`),
    );
    if ((await machines.client(launcher, 'apply', '-f', file, '--kubeconfig', own)).code === 0) return true;
  }
  return false;
};

interface Listed {
  readonly name: string;
  readonly role: string;
  readonly raft: string;
}

type Run = (...args: string[]) => Promise<string>;
const members = async (run: Run = workstation): Promise<Listed[]> =>
  JSON.parse(await run('member', 'list', '-o', 'json')).members;
const voters = async (run?: Run) =>
  (await members(run))
    .filter(({ role }) => role !== 'learner')
    .map(({ name }) => name)
    .sort();

beforeAll(async () => {
  machines = await makeMachines(work, ['m4'], { losesUnsyncedWrites: true });
  await installMasters(machines);
  writeFileSync(kubeconfig, await machines.get('m1').readFile('/etc/trimast/kubeconfig'), { mode: 0o600 });
});
afterAll(async () => {
  await machines?.remove();
  rmSync(work, { recursive: true, force: true });
});

test('"member replace" replaces a dead master with a new machine when run on a workstation, and with a reinstalled one when run on another master', async () => {
  await machines.get('m3').burn();
  await trimast('m4', ...joinLine(await workstation('member', 'replace', 'm3', '--by', 'm4')));
  expect(await voters()).toEqual(['m1', 'm2', 'm4']);

  await machines.get('m2').burn();
  await machines.get('m2').powerOn();
  await trimast('m2', ...joinLine(await trimast('m4', 'member', 'replace', 'm2')));
  expect(await voters()).toEqual(['m1', 'm2', 'm4']);
});

test('a master whose join was accepted but never finished is a problem until "member remove" gives it up', async () => {
  type Problem = { kind: string; subject: { name: string } };
  const joining = async () => {
    const { problems }: { problems: Problem[] } = JSON.parse(await workstation('status', '-o', 'json'));
    return problems.filter(({ kind }) => kind === 'master-joining').map(({ subject }) => subject.name);
  };
  await expect.poll(joining, { timeout: 60_000 }).toEqual([]);
  // Sends only the first request of `join`, as if the host had then lost power.
  const token = /master\.\S+/.exec(await trimast('m1', 'token', 'create', '--master'))![0];
  const request = JSON.stringify({ token, name: 'm5', address: addressOf(5) });
  const ca = join(work, 'ca.crt');
  writeFileSync(ca, await machines.get('m1').readFile('/etc/trimast/pki/ca.crt'));
  const url = `https://${machines.get('m1').address}:6443/trimast/join/master`;
  const curl = ['curl', '-fsS', '--noproxy', '*', '--cacert', ca, '-o', '/dev/null', '--json', request, url];
  succeeded(['curl', url], await machines.client(...curl));

  await expect.poll(joining, { timeout: 60_000 }).toEqual(['m5']);
  const { stderr } = await machines.get('m2').run(launcher, 'status');
  expect(stderr).toContain('master m5 has not finished joining');
  await workstation('member', 'remove', 'm5');
  await expect.poll(joining, { timeout: 60_000 }).toEqual([]);
  expect(await voters()).toEqual(['m1', 'm2', 'm4']);
});

test('masters switch to host names one at a time while the cluster keeps serving', async () => {
  const names = ['m1', 'm2', 'm4'];
  let written = 0;
  let ended = false;
  const writing = (async () => {
    for (; !ended; written++) await waitFor(`write ${written}`, () => write(`while-moving-${written}`, names));
  })();
  for (const name of names) {
    const machine = machines.get(name);
    // Runs commands on another master, because the workstation cannot resolve the host names.
    const elsewhere: Run = (...args) => trimast(names.find((one) => one !== name)!, ...args);
    const config = JSON.parse(await machine.readFile('/etc/trimast/master.json'));
    const text = JSON.stringify(config.members).replaceAll(`"${machine.address}:`, `"${name}:`);
    await machine.writeFile('/etc/trimast/master.json', JSON.stringify({ ...config, members: JSON.parse(text) }));
    await machine.must('sync', '/etc/trimast/master.json');
    await machine.powerOff();
    await machine.powerOn();
    await machine.daemon('trimast', launcher, 'run');
    await waitFor(
      `${name} to be known by its name`,
      async () => (await members(elsewhere)).some((member) => member.name === name && member.raft === `${name}:6445`),
      120_000,
    );
    await waitFor(`${name} to serve`, async () => (await trimast(name, 'get', 'configmaps')).includes('kube-root-ca'));
  }
  ended = true;
  await writing;
  expect(written).toBeGreaterThan(names.length);
  expect(await voters((...args) => trimast('m1', ...args))).toEqual(names);
});
