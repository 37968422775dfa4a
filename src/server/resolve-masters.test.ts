import { beforeEach, expect, test } from 'vitest';
import { silentLogger } from '../lib/logger.ts';
import { MasterResolver } from './resolve-masters.ts';

let names: Record<string, string[]>;
let warnings: unknown[];
let resolver: MasterResolver;

beforeEach(() => {
  names = { a: ['fd00::1', '10.0.0.1'], b: ['10.0.0.2'], here: ['127.0.1.1'] };
  warnings = [];
  resolver = new MasterResolver({
    ipv6: false,
    logger: { ...silentLogger, info: () => undefined, warn: (context: unknown) => warnings.push(context) } as never,
    lookup: async (host) => {
      if (!names[host]) throw Object.assign(new Error(host), { code: 'ENOTFOUND' });
      return names[host];
    },
    ownAddress: async (towards) => `own address towards ${towards}`,
  });
});

const resolve = async (...hosts: string[]) => Object.fromEntries(await resolver.resolve(hosts));

test("IP addresses are unchanged, and names resolve to an address of the cluster's family", async () => {
  expect(await resolve('10.0.0.9', 'a', 'b')).toEqual({ '10.0.0.9': '10.0.0.9', a: '10.0.0.1', b: '10.0.0.2' });
});

test('a host name follows its address, keeps the last address while lookups fail, and a failure is logged once', async () => {
  await resolve('a', 'b');
  names = { b: ['10.0.0.22'] };
  expect(await resolve('a', 'b', 'new')).toEqual({ a: '10.0.0.1', b: '10.0.0.22' });
  await resolve('a', 'b', 'new');
  expect(warnings).toEqual([
    { host: 'a', reason: 'ENOTFOUND' },
    { host: 'new', reason: 'ENOTFOUND' },
  ]);
  names.new = ['10.0.0.3'];
  expect(await resolve('new')).toEqual({ new: '10.0.0.3' });
});

test("a host's own name that resolves to loopback gets the address that others see", async () => {
  expect(await resolve('here', 'b')).toEqual({ here: 'own address towards 10.0.0.2', b: '10.0.0.2' });
});
