import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { HostDns } from './host-dns.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'host-dns-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

test('uses the upstream servers of a loopback resolver, follows file changes, and reads only the configured file if set', () => {
  const [usual, behind] = [join(folder, 'resolv.conf'), join(folder, 'behind.conf')];
  writeFileSync(usual, 'nameserver 127.0.0.53\n');
  const dns = new HostDns(undefined, [usual, behind]);
  expect(dns.current.servers).toEqual(['127.0.0.53']);
  writeFileSync(behind, 'nameserver 192.0.2.1\nsearch example.org\n');
  expect(dns.current).toMatchObject({ servers: ['192.0.2.1'], searches: ['example.org'] });
  expect(new HostDns(usual).current.servers).toEqual(['127.0.0.53']);
  expect(new HostDns(join(folder, 'missing')).current.servers).toEqual([]);
});
