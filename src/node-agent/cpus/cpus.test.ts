import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { formatCpuList, parseCpuList } from '../../lib/cpu-list.ts';
import { testContainer, testPod } from '../testing/pods.ts';
import { CpuManager, type CpuSettings, createCpuManager } from './cpu-manager.ts';
import { pickCpus, pickForPod } from './pick.ts';
import { type Cpu, readTopology } from './topology.ts';

/** Two sockets of four cores. CPUs n and n + 8 are the threads of one core. */
const machine: Cpu[] = Array.from({ length: 16 }, (_, id) => {
  const socket = Math.floor((id % 8) / 4);
  return { id, core: id % 8, socket, numaNode: socket };
});
const guaranteed = (name: string, cpu: string, more = {}) => {
  const amounts = { cpu, memory: '1Gi' };
  return testContainer(name, { resources: { requests: amounts, limits: amounts }, ...more });
};
const pod = (uid: string, cpu: string) => testPod({ containers: [guaranteed('app', cpu)] }, { uid });

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'cpus-test-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

describe('CPU lists', () => {
  it('are normalized', () => expect(formatCpuList(parseCpuList('8, 0-2,1,3,10\n'))).toBe('0-3,8,10'));
  it.each(['', '1-', '3-1', 'a', '0-99999999'])('are rejected if invalid: "%s"', (text) => {
    expect(() => parseCpuList(text)).toThrow('not a list of CPUs');
  });
});

it('readTopology reads the online CPUs, including those without topology files', async () => {
  mkdirSync(join(folder, 'cpu2/topology'), { recursive: true });
  mkdirSync(join(folder, 'cpu2/node1'));
  writeFileSync(join(folder, 'online'), '0,2\n');
  writeFileSync(join(folder, 'cpu2/topology/thread_siblings_list'), '1-2\n');
  writeFileSync(join(folder, 'cpu2/topology/physical_package_id'), '3\n');
  expect(await readTopology(folder)).toEqual([
    { id: 0, core: 0, socket: 0, numaNode: 0 },
    { id: 2, core: 1, socket: 3, numaNode: 1 },
  ]);
});

describe('pickCpus', () => {
  it.each([
    ['a whole core', [], 2, '0,8'],
    ['the free thread of a partly used core', [1], 1, '9'],
    ['a whole core and the free thread of a partly used one', [1], 3, '0,8-9'],
    ['CPUs from the socket with fewer free CPUs', [4, 12], 2, '5,13'],
    ['CPUs from the socket that has enough free', [0], 8, '4-7,12-15'],
    ['all CPUs of one socket before using the next', [0], 10, '1,4-7,9,12-15'],
  ])('takes %s', (_, taken: number[], count, expected) => {
    const free = machine.filter(({ id }) => !taken.includes(id));
    expect(formatCpuList(pickCpus(free, count).map(({ id }) => id))).toBe(expected);
  });
});

describe('pickForPod', () => {
  it('lets later containers reuse the CPUs of an init container, but not those of a sidecar', () => {
    const initContainers = [guaranteed('sidecar', '1', { restartPolicy: 'Always' }), guaranteed('init', '2')];
    const containers = [guaranteed('app', '2'), guaranteed('part', '1500m')];
    const of = testPod({ initContainers, containers });
    expect(pickForPod(of, machine.slice(0, 3))).toEqual({ sidecar: [0], init: [1, 2], app: [1, 2] });
    expect(pickForPod(of, machine.slice(0, 2))).toBeUndefined();
  });

  it('assigns no CPUs to Burstable pods, or to pods with pod-level resources', () => {
    const app = guaranteed('app', '1');
    expect(pickForPod(testPod({ containers: [app, testContainer('other')] }), machine)).toEqual({});
    expect(pickForPod(testPod({ containers: [app], resources: app.resources! }), machine)).toEqual({});
  });
});

describe('CpuManager', () => {
  const start = (settings: CpuSettings = {}) =>
    new CpuManager(machine, {
      cpuManagerPolicy: 'static',
      reservedMilli: 1500,
      file: join(folder, 'cpus.json'),
      ...settings,
    });

  it('takes assigned CPUs out of the shared pool until they are released', () => {
    const manager = start();
    const pools: string[] = [];
    manager.subscribe(() => pools.push(manager.cpusOf('other', 'app')));
    expect(formatCpuList(manager.allocatable())).toBe('1-7,9-15');
    expect(manager.assign(pod('a', '14'))).toBeUndefined();
    expect(manager.assign(pod('a', '14'))).toBeUndefined();
    expect(manager.assign(pod('b', '1'))?.reason).toBe('UnexpectedAdmissionError');
    expect(manager.assign(pod('c', '500m'))).toBeUndefined();
    expect(manager.ofContainer('a', 'constructor')).toEqual([]);
    manager.release('a');
    expect(pools).toEqual(['0,8', '0-15']);
  });

  it('keeps the CPUs of started pods across restarts, unless one of those CPUs has become reserved', () => {
    const first = start();
    for (const uid of ['never-started', 'a', 'gone']) first.assign(pod(uid, '2'));
    for (const uid of ['a', 'gone']) first.save(uid);
    first.release('gone');
    const second = start();
    expect([second.cpusOf('a', 'app'), second.cpusOf('b', 'app')]).toEqual(['2,10', '0-1,3-9,11-15']);
    expect(start({ reservedSystemCPUs: '2' }).hasExclusiveCpus('a')).toBe(false);
  });

  it('gives all CPUs back once the policy is turned off', async () => {
    const options = { file: join(folder, 'cpus.json'), reservedMilli: 0 };
    expect(await createCpuManager(options)).toBeUndefined();
    const first = start();
    first.assign(pod('a', '2'));
    first.save('a');
    const off = start({ cpuManagerPolicy: 'none' });
    expect(off.assign(pod('a', '2'))).toBeUndefined();
    expect(off.cpusOf('a', 'app')).toBe('0-15');
    expect((await createCpuManager(options))?.isStatic).toBe(false);
  });

  it('assigns only whole cores with full-pcpus-only', () => {
    const manager = start({ reservedSystemCPUs: '0-1', cpuManagerPolicyOptions: ['full-pcpus-only'] });
    expect(manager.assign(pod('odd', '3'))?.reason).toBe('SMTAlignmentError');
    expect(manager.assign(pod('a', '12'))).toBeUndefined();
    expect(manager.cpusOf('other', 'app')).toBe('0-1,8-9');
    expect(manager.assign(pod('b', '2'))?.reason).toBe('UnexpectedAdmissionError');
  });

  it('keeps pods off the reserved CPUs with strict-cpu-reservation, as long as another CPU is unassigned', () => {
    const manager = start({ reservedSystemCPUs: '0', cpuManagerPolicyOptions: ['strict-cpu-reservation'] });
    expect(manager.cpusOf('other', 'app')).toBe('1-15');
    manager.assign(pod('a', '15'));
    expect(manager.cpusOf('other', 'app')).toBe('0');
  });

  it('refuses reserved CPUs that the machine lacks', () => {
    expect(() => start({ reservedSystemCPUs: '15-16' })).toThrow('the online CPUs are 0-15');
  });
});
