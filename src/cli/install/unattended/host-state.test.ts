import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { createPresharedToken, formatPresharedToken } from '../../../server/join/preshared-token.ts';
import { MachinePaths } from '../machine-paths.ts';
import { renderFounder, renderWorker } from '../render-machine.ts';
import { UnfinishedSetup } from '../unfinished-setup.ts';
import { differences } from './differences.ts';
import { hostState, requireNoMasterData } from './host-state.ts';
import type { SetupFile } from './setup-file.ts';

const tokenFor = (role: 'master' | 'worker') => formatPresharedToken(createPresharedToken(role, 0));
const place = { name: 'm1', address: '10.0.0.11', externalAddress: '203.0.113.11', moreAddresses: [] };
const node = { ...place, masters: ['10.0.0.12:6444'], clusterDomain: 'cluster.local', clusterDns: [] };
const setup: SetupFile = {
  masters: ['10.0.0.11', '10.0.0.12'],
  token: tokenFor('master'),
  externalAddress: place.externalAddress,
  worker: true,
};
let paths: MachinePaths;

beforeEach(() => {
  paths = new MachinePaths(mkdtempSync(join(tmpdir(), 'trimast-host-state-')));
});
afterEach(() => rmSync(paths.root, { recursive: true, force: true }));

describe('differences', () => {
  const network = { podCidr: '10.128.0.0/16', serviceCidr: '10.96.0.0/16', clusterDomain: 'c', nodeCidrMaskSize: 24 };
  const compare = (change: Partial<SetupFile>, isFounder = true) => {
    const master = renderFounder(paths, { ...place, clusterId: 'abc', network, listen: '::' });
    const installed = {
      master: { ...master, externalAddress: place.externalAddress },
      agent: renderWorker(paths, node),
      masters: ['10.0.0.11'],
    };
    return differences({ setup: { ...setup, ...change }, isFounder }, installed);
  };

  test('are none for the installed file, a new token, or a cluster section that join does not read', () => {
    expect(compare({})).toEqual([]);
    expect(compare({ token: tokenFor('master'), wait: '1h', name: 'm1', cluster: { clusterDomain: 'c' } })).toEqual([]);
    expect(compare({ cluster: { hardened: true } }, false)).toEqual([]);
  });

  test.each<[Partial<SetupFile>, string]>([
    [{ name: 'm9' }, 'name: "m9" in the file, "m1" on this host'],
    [{ address: '10.0.0.19' }, 'address: "10.0.0.19" in the file, "10.0.0.11" on this host'],
    [{ externalAddress: '203.0.113.9' }, 'externalAddress: "203.0.113.9" in the file, "203.0.113.11" on this host'],
    [{ worker: false }, 'worker: false in the file, true on this host'],
    [{ token: tokenFor('worker') }, `the token's role: "worker" in the file, "master" on this host`],
    [{ masters: ['10.9.0.1'] }, 'masters: ["10.9.0.1"] in the file, ["10.0.0.11"] on this host'],
    [{ agent: { labels: { a: 'b' } } }, 'agent.labels: {"a":"b"} in the file, {} on this host'],
    [{ agent: { overlay: 'always' } }, 'agent.overlay: "always" in the file, not set on this host'],
    [{ cluster: { san: ['api.test'] } }, 'cluster.san: ["api.test"] in the file, [] on this host'],
    [{ cluster: { encryptPodTraffic: true } }, 'cluster.encryptPodTraffic: true in the file, false on this host'],
  ])('name the change %j', (change, line) => expect(compare(change)).toEqual([line]));
});

test('a failed unattended setup is continued by the same file, and is not taken for complete by another', async () => {
  const wanted = { setup: { ...setup, token: tokenFor('worker') }, isFounder: false };
  const unfinished = (command: string) => new UnfinishedSetup(paths, command, {});
  const state = (command = 'join') => hostState(paths, 'file', wanted, unfinished(command));
  expect(state()).toBe('new');
  mkdirSync(paths.pkiDir, { recursive: true });
  const agent = renderWorker(paths, node);
  for (const file of Object.values(agent.tls)) writeFileSync(file, '');
  const first = unfinished('join');
  const fail = async () => {
    first.record({});
    writeFileSync(paths.agentConfig, JSON.stringify(agent));
    throw new Error('not Ready');
  };
  await expect(first.run(fail, true)).rejects.toThrow('not Ready');
  expect(state()).toBe('interrupted');
  const withMasters = (...masters: string[]) =>
    hostState(paths, 'file', { ...wanted, setup: { ...wanted.setup, masters } }, unfinished('join'));
  expect(withMasters('10.0.0.12', '10.0.0.14')).toBe('interrupted');
  expect(() => withMasters('10.9.0.1')).toThrow('masters: ["10.9.0.1"] in the file');
  expect(() => state('another')).toThrow('with other options was interrupted');
  await unfinished('join').run(async () => undefined, true);
  expect(state()).toBe('complete');
});

test("a host with a master's data is not empty", () => {
  requireNoMasterData(paths);
  mkdirSync(join(paths.masterData, 'lost+found'), { recursive: true });
  requireNoMasterData(paths);
  mkdirSync(join(paths.masterData, 'raft'));
  expect(() => requireNoMasterData(paths)).toThrow('holds the data of an earlier master');
});
