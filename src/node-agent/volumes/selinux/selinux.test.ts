import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { PodSecurityContext, SELinuxOptions } from '../../../api/generated/types/core-v1.ts';
import { testContainer, testPod } from '../../testing/pods.ts';
import { detectSeLinux } from './host.ts';
import { mountLabel, storesLabels } from './labels.ts';

function labelOf(securityContext: PodSecurityContext, ...own: (SELinuxOptions | undefined)[]): string {
  const volumeMounts = [{ name: 'v', mountPath: '/v' }];
  const users = own.map((seLinuxOptions, i) =>
    testContainer(`c${i}`, { volumeMounts, securityContext: { seLinuxOptions } }),
  );
  const other = testContainer('other', { securityContext: { seLinuxOptions: { level: 's0:c9' } } });
  return mountLabel(testPod({ securityContext, containers: [...users, other] }), 'v', 'u:r:file_t:s0');
}

test('mountLabel takes user and level from the containers that mount the volume', () => {
  const seLinuxOptions = { level: 's0:c1,c2', type: 'process_t' };
  expect(labelOf({ seLinuxOptions }, undefined, { level: 's0:c1,c2' })).toBe('u:r:file_t:s0:c1,c2');
  expect(labelOf({ seLinuxOptions }, { user: 'me', level: 's0' })).toBe('me:r:file_t:s0');
  expect(labelOf({}, { type: 'spc_t' })).toBe('');
  expect(labelOf({ seLinuxOptions, seLinuxChangePolicy: 'Recursive' }, undefined)).toBe('');
});

test('mountLabel refuses conflicting labels, and text that would add mount options', () => {
  expect(() => labelOf({}, { level: 's0:c1' }, { level: 's0:c2' })).toThrow('multiple SELinux labels');
  expect(() => labelOf({}, { level: 's0",suid,x="' })).toThrow('invalid label');
  expect(() => labelOf({}, { user: 'a",dev', level: 's0' })).toThrow('invalid label');
});

test.each([
  ['ext4 /dev/sda rw,seclabel', true],
  ['ext4 /dev/sda rw,context="u:r:t:s0:c1,c2",seclabel', false],
  ['nfs4 server:/ rw,seclabel', false],
  ['cifs //server/share rw', false],
])('storesLabels of %s is %s', (fileSystem, expected) => {
  const mountinfo = `1 0 8:0 / / rw - xfs /dev/vda rw,seclabel\n2 1 8:1 / /a\\040b rw shared:1 - ${fileSystem}\n`;
  expect(storesLabels(mountinfo, '/a b')).toBe(expected);
  expect(storesLabels(mountinfo, '/not-mounted')).toBe(false);
});

test('detectSeLinux needs a loaded policy, and reads its label for container files', async () => {
  const root = await mkdtemp(join(tmpdir(), 'selinux-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const put = async (path: string, text: string) => {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text);
  };
  expect(await detectSeLinux(root)).toBeUndefined();
  await put('sys/fs/selinux/enforce', '0');
  await put('proc/self/attr/current', 'kernel\0');
  expect(await detectSeLinux(root)).toBeUndefined();
  await put('proc/self/attr/current', 'system_u:system_r:init_t:s0\0');
  await put('etc/selinux/config', '# SELINUXTYPE= can be\nSELINUXTYPE=mls\n');
  await put('etc/selinux/mls/contexts/lxc_contexts', 'ro_file = "a:b:ro_t:s0"\nfile = "a:b:file_t:s0"\n');
  expect((await detectSeLinux(root))?.fileContext).toBe('a:b:file_t:s0');
});
