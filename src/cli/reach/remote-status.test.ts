import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import type { MasterStatus } from './master-questions.ts';
import { describeMaster, describeNode, etcdAccess } from './remote-status.ts';

const master = {
  id: 1,
  name: 'm1',
  apiAddress: '10.0.0.1:6443',
  grpcAddress: '10.0.0.1:6444',
  raftAddress: '10.0.0.1:6445',
};
const status = (name: string, more: object = {}) =>
  ({ name, role: 'follower', term: 3, revision: 9, appliedIndex: 5, ...more }) as unknown as MasterStatus;

test("an unresponsive master shows the leader's problem report, or else the connection error", () => {
  const leader = status('m2', { role: 'leader', problems: { 1: 'it differs' } });
  expect(describeMaster(master, undefined, leader, 'silence')).toMatchObject({
    state: 'unreachable',
    problem: 'it differs',
  });
  expect(describeMaster(master, undefined, undefined, 'silence')).toMatchObject({ problem: 'silence' });
  const running = describeMaster(master, status('m1'), leader, undefined);
  expect(running).toMatchObject({ state: 'running', leader: false, ports: { api: 6443, grpc: 6444, raft: 6445 } });
  expect(running.problem).toBeUndefined();
});

test("a node's state follows its Ready condition", () => {
  const node = (ready: string) => ({
    metadata: { name: 'w1' },
    status: { conditions: [{ type: 'Ready', status: ready, message: 'no heartbeat' }] },
  });
  expect(describeNode(node('True') as never)).toMatchObject({ name: 'w1', state: 'running' });
  expect(describeNode(node('Unknown') as never)).toMatchObject({ state: 'not ready', problem: 'no heartbeat' });
});

test("etcd clients are shown their own certificate, and never the master's", () => {
  const directory = mkdtempSync(join(tmpdir(), 'trimast-status-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const pki = new PkiDirectory(directory);
  const access = () =>
    etcdAccess([{ ...master, etcdAddress: '10.0.0.1:2379' }], { config: { tls: pki.files('master') } as never });
  expect(access()).toBeUndefined();
  writeFileSync(pki.files('etcd-client').certFile, '');
  expect(access()).toEqual({ endpoints: ['https://10.0.0.1:2379'], ...pki.files('etcd-client') });
});
