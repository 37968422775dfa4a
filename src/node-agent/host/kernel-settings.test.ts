import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { silentLogger as logger } from '../../lib/logger.ts';
import { isOwnKernel, kernelSettings } from './kernel-settings.ts';

function makeRoot(files: Record<string, string>, links: Record<string, string> = {}): string {
  const root = mkdtempSync(join(tmpdir(), 'kernel-settings-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const path of Object.keys({ ...files, ...links })) mkdirSync(dirname(join(root, path)), { recursive: true });
  for (const [path, text] of Object.entries(files)) writeFileSync(join(root, path), text);
  for (const [path, target] of Object.entries(links)) symlinkSync(target, join(root, path));
  return root;
}

async function reconciled(sysctls: Record<string, string>, files: Record<string, string> = {}): Promise<string[]> {
  const paths = Object.entries(sysctls).map(([name, value]) => [`proc/sys/${name}`, value] as const);
  const root = makeRoot({ ...Object.fromEntries(paths), ...files });
  expect(await kernelSettings({ root, cpus: 8, logger }).reconcile()).toBeUndefined();
  return paths.map(([path]) => readFileSync(join(root, path), 'utf8'));
}

const [conntrack, inotify] = ['net/netfilter/nf_conntrack_max', 'fs/inotify/max_user_instances'];

test('default values are raised', async () => {
  const sysctls = { 'kernel/panic': '0', 'vm/overcommit_memory': '0', [conntrack]: '65536', [inotify]: '128' };
  expect(await reconciled(sysctls)).toEqual(['10', '1', '262144', '8192']);
});

test('a higher limit, no limit and another mode stay', async () => {
  const sysctls = { 'kernel/panic': '-1', 'vm/overcommit_memory': '2', [conntrack]: '0', [inotify]: '9000' };
  expect(await reconciled(sysctls)).toEqual(Object.values(sysctls));
});

test("a value that the host's configuration names stays, unless the line is a comment", async () => {
  const files = { 'etc/sysctl.conf': '# kernel.panic = 0\n', 'etc/sysctl.d/9.conf': '-vm/overcommit_memory = 0\n' };
  expect(await reconciled({ 'kernel/panic': '0', 'vm/overcommit_memory': '0' }, files)).toEqual(['10', '0']);
});

test("the kernel is not a node's own in a container or a local cluster, or if that is unknown", () => {
  const host = { 'proc/self/ns/pid': 'pid:[4026531836]', 'proc/self/ns/net': 'net:[1]', 'proc/1/ns/net': 'net:[1]' };
  const roots = [
    makeRoot({}, host),
    makeRoot({}, { ...host, 'proc/self/ns/pid': 'pid:[4026532000]' }),
    makeRoot({}, { ...host, 'proc/self/ns/net': 'net:[2]' }),
    makeRoot({ '.dockerenv': '' }, host),
    makeRoot({}),
  ];
  expect(roots.map((root) => isOwnKernel(root))).toEqual([true, false, false, false, false]);
});

test.each([
  ['run/sysctl.d/1.conf', 'kernel.panic = 0', ['0', '1', '1']],
  ['usr/local/lib/sysctl.d/1.conf', 'kernel.panic = 0', ['0', '1', '1']],
  ['proc/cmdline', 'quiet panic=0\n', ['0', '1', '1']],
  ['proc/cmdline', 'sysctl.kernel.panic-on-oops=0 "sysctl.vm/overcommit_memory=0"', ['10', '0', '0']],
  ['proc/cmdline', 'softlockup_panic=0 note="a panic=0" -- panic=0', ['10', '1', '1']],
])('%s with %j decides which values stay', async (path, text, expected) => {
  const sysctls = { 'kernel/panic': '0', 'kernel/panic_on_oops': '0', 'vm/overcommit_memory': '0' };
  expect(await reconciled(sysctls, { [path]: text })).toEqual(expected);
});
