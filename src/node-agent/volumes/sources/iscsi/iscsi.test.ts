/** Tests iSCSI volumes against a fake host built from files. e2e/node/kernel tests them with a real kernel. */
import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { ISCSIPersistentVolumeSource, PersistentVolumeSpec } from '../../../../api/generated/types/core-v1.ts';
import { testPod } from '../../../testing/pods.ts';
import { FakeMounter } from '../../testing/fake-mounter.ts';
import { iscsiSources } from './index.ts';
import { portalOf, targetOf } from './target.ts';
import { FakeMachine } from './testing/fake-machine.ts';

const iscsi = { targetPortal: '192.0.2.1', iqn: 'iqn.2026-01.com.example:disks', lun: 0 };
const portal = '192.0.2.1:3260';
const credentials = { 'node.session.auth.username': 'somebody', 'node.session.auth.password': 'a-password' };

let folder: string;
let machine: FakeMachine;
let mounter: FakeMounter;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'iscsi-test-'));
  machine = new FakeMachine(folder);
  mounter = new FakeMounter();
  await machine.open();
});
afterEach(() => rm(folder, { recursive: true }));

/** Returns the iSCSI sources of a newly started agent. */
const agent = () =>
  iscsiSources({
    mounter,
    podsRoot: join(folder, 'pods'),
    secret: async () => credentials,
    iscsiadm: machine.iscsiadm,
    machine,
  });

const placeOf = (uid: string) => join(folder, 'pods', uid, 'volumes/data');

async function show(
  uid: string,
  more: Partial<ISCSIPersistentVolumeSource> = {},
  spec: PersistentVolumeSpec = {},
  { persistent } = agent(),
): Promise<string> {
  const place = placeOf(uid);
  await mkdir(dirname(place), { recursive: true });
  const isDevice = spec.volumeMode === 'Block';
  const pod = testPod({ containers: [] }, { uid });
  await persistent.show({
    name: 'pv',
    spec: { ...spec, iscsi: { ...iscsi, ...more } },
    pod,
    place,
    isDevice,
    isReadOnly: false,
  });
  return mounter.mounted.get(place)!;
}

/** Releases the volume as the agent does for a removed pod. */
async function remove(uid: string, { inline } = agent()): Promise<void> {
  await mounter.unmount(placeOf(uid));
  await inline.release!(uid);
}

const leftovers = async () => ({
  sessions: await machine.sessions(),
  records: [...machine.records.keys()],
  interfaces: [...machine.interfaces],
});
const nothing = { sessions: [], records: [], interfaces: ['default'] };

it('logs in once for all pods of a node, and out after the last, also across agent restarts', async () => {
  expect(await show('uid-1', {}, { mountOptions: ['noatime'] })).toBe(`ext4 ${join(machine.dev, 'sda')} noatime`);
  expect(await show('uid-2', { fsType: 'ext4' })).toBe(`ext4 ${join(machine.dev, 'sda')}`);
  expect(machine.asked.filter((line) => line.includes('--login'))).toHaveLength(1);
  await remove('uid-1');
  expect(await machine.sessions()).toHaveLength(1);
  await remove('uid-2');
  expect(await leftovers()).toEqual(nothing);
});

it('formats an empty disk once, with multi-mount protection', async () => {
  await show('uid-1');
  const features = () => execFileSync('dumpe2fs', ['-h', join(machine.dev, 'sda')], { stdio: 'pipe' }).toString();
  expect(features()).toMatch(/features:.* mmp/);
  const before = /UUID:\s+(\S+)/.exec(features())![1]!;
  await show('uid-2');
  expect(features()).toContain(before);
});

it('reports that another node has the disk mounted', async () => {
  mounter.mount = async () => {
    throw new Error('mount: /place: /dev/sda already mounted or mount point busy.');
  };
  await expect(show('uid-1')).rejects.toThrow(
    'LUN 0 of iSCSI target "iqn.2026-01.com.example:disks" is in use on another',
  );
});

it('leaves nothing behind, at whichever step the agent is killed', async () => {
  const initiatorName = 'iqn.2026-01.com.example:node';
  for (let step = 0; ; step++) {
    machine.commandsLeft = step;
    const life = show('uid-1', { initiatorName }).then(() => remove('uid-1'));
    const died = await Promise.race([life.then(() => false), machine.death().then(() => true)]);
    machine.commandsLeft = Number.POSITIVE_INFINITY;
    await remove('uid-1');
    expect({ step, ...(await leftovers()) }).toEqual({ step, ...nothing });
    if (!died) break;
    expect(await show('uid-1', { initiatorName }), `begins anew after step ${step}`).toContain('ext4');
    await remove('uid-1');
  }
  expect(machine.asked.length).toBeGreaterThan(5);
});

it('uses a target with several initiator names at once, and logs out of all', async () => {
  for (const uid of ['uid-1', 'uid-2']) await show(uid, { initiatorName: `iqn.2026-01.com.example:${uid}` });
  expect(await machine.sessions()).toHaveLength(2);
  for (const uid of ['uid-1', 'uid-2']) await remove(uid);
  expect(await leftovers()).toEqual(nothing);
});

it('does not log out of a session that existed before', async () => {
  await machine.logIn({ target: iscsi.iqn, portal, interface: 'default' });
  await show('uid-1');
  await remove('uid-1');
  expect(await machine.sessions()).toEqual(['session1']);
});

it('logs out of a session that an earlier release recorded', async () => {
  await machine.iscsiadm(['-m', 'node', '-T', iscsi.iqn, '-p', portal, '-I', 'default', '-o', 'new']);
  await machine.logIn({ target: iscsi.iqn, portal, interface: 'default' });
  await mkdir(join(folder, 'pods/uid-1/iscsi'), { recursive: true });
  const login = `{"target":"${iscsi.iqn}","portal":"${portal}","interface":"default","isOurs":true}`;
  const record = `{"version":1,"target":"${iscsi.iqn}","lun":0,"logins":[${login}]}`;
  await writeFile(join(folder, 'pods/uid-1/iscsi/data.json'), record);
  await agent().inline.release!('uid-1');
  expect(await leftovers()).toEqual(nothing);
  expect(await readdir(join(folder, 'pods/uid-1/iscsi'))).toEqual([]);
});

it('uses another portal when the first does not respond, and keeps using it for the next pod', async () => {
  machine.refusals.set(portal, 4);
  const portals = ['192.0.2.2'];
  await show('uid-1', { portals });
  machine.refusals.clear();
  expect(await show('uid-2', { portals })).toContain(join(machine.dev, 'sda'));
  expect(await machine.sessions()).toHaveLength(1);
});

it('logs in to all portals when multipathd combines them', async () => {
  machine.isMultipath = true;
  await machine.joinDisks('dm-7', ['sda', 'sdb']);
  expect(await show('uid-1', { portals: ['192.0.2.2'] })).toBe(`ext4 ${join(machine.dev, 'dm-7')}`);
  expect(await machine.sessions()).toHaveLength(2);
  await remove('uid-1');
  expect(await leftovers()).toEqual(nothing);
});

it('provides a raw block device through a bind mount', async () => {
  expect(await show('uid-1', {}, { volumeMode: 'Block' })).toBe(`bind ${join(machine.dev, 'sda')}`);
});

it('authenticates with the CHAP credentials in the Secret', async () => {
  await show('uid-1', { chapAuthSession: true, secretRef: { name: 'chap' } });
  expect([...machine.records.values()]).toEqual([
    expect.objectContaining({ ...credentials, 'node.session.auth.authmethod': 'CHAP', 'node.startup': 'manual' }),
  ]);
  await expect(show('uid-2', { chapAuthSession: true })).rejects.toThrow(
    'chapAuthSession needs a secret (secretRef) with the key "node.session.auth.username"',
  );
});

it.each([
  ['ENOENT', 'this node has no iscsiadm: install open-iscsi'],
  [4, `at ${portal}: the target does not respond`],
  [20, 'iscsid is not running on this node. Start it (with systemd'],
  [24, "the target refuses this node's name or password"],
])('explains exit code %s without revealing the password', async (code, message) => {
  machine.refusals.set(portal, code as number);
  const error: Error = await show('uid-1', { chapAuthSession: true, secretRef: { name: 'chap' } }).then(
    () => expect.unreachable(),
    (problem) => problem,
  );
  expect(error.message).toContain(message);
  expect(`${error.stack} ${error.cause}`).not.toContain('a-password');
  await remove('uid-1');
  expect(await leftovers()).toEqual(nothing);
});

it.each<Partial<ISCSIPersistentVolumeSource>>([
  { iqn: 'iqn.2026-01.com.example:/../../../../tmp/x' },
  { iqn: '--version' },
  { targetPortal: '../x:1' },
  { portals: ['a/b'] },
  { iscsiInterface: '../x' },
  { initiatorName: 'iqn.2026-01.com.example:a\nnode.startup = automatic' },
])("refuses names that could escape open-iscsi's directories: %j", async (more) => {
  await expect(show('uid-1', more)).rejects.toThrow('has the invalid value');
  expect(machine.asked).toEqual([]);
});

it('strips a trailing line feed from Secret values, and rejects multi-line ones', () => {
  const chap = { ...iscsi, chapAuthSession: true };
  const password = (text: string) => targetOf(chap, { ...credentials, 'node.session.auth.password': text }).credentials;
  expect(password('a-password\n')).toMatchObject(credentials);
  expect(() => password('a\nb')).toThrow('has more than one line');
});

it('normalizes IPv4, IPv6 and host name portals, with and without a port', () => {
  expect(['192.0.2.1', 'san:860', '2001:db8::1', '[2001:db8::1]', '[2001:db8::1]:860'].map(portalOf)).toEqual([
    '192.0.2.1:3260',
    'san:860',
    '[2001:db8::1]:3260',
    '[2001:db8::1]:3260',
    '[2001:db8::1]:860',
  ]);
});
