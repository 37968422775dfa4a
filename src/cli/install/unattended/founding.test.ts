import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../lib/testing/free-port.ts';
import { ownHost as host } from '../../../lib/testing/own-host.ts';
import { masterCertificate } from '../../../pki/identities.ts';
import { PkiDirectory } from '../../../pki/pki-directory.ts';
import { authorityHash, formatJoinToken } from '../../../server/join/join-token.ts';
import { authorityProof, createPresharedToken, formatPresharedToken } from '../../../server/join/preshared-token.ts';
import { completeToken, contactMaster } from '../contact.ts';
import { whileOfferingHost } from './empty-host.ts';
import { type OtherMaster, waitForEmptyMasters } from './founding.ts';
import { requireSameCluster } from './same-cluster.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-founding-'));
const [ours, theirs] = [new PkiDirectory(join(folder, 'ours')), new PkiDirectory(join(folder, 'theirs'))];
const token = createPresharedToken('master', Date.now() + 3_600_000);
const otherToken = { ...createPresharedToken('master', token.endsMs), id: token.id };
const pemOf = (pki: PkiDirectory) => readFileSync(pki.caFile, 'utf8');
const hashOf = (pki: PkiDirectory) => authorityHash(new X509Certificate(pemOf(pki)));

beforeAll(async () => {
  for (const pki of [ours, theirs]) await pki.init('test');
  await ours.ensure('m1', masterCertificate({ name: 'm1', addresses: [], clusterDomain: 'c' }));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Starts a fake master with this introduction, and collects its requests. */
async function serve(introduction: object) {
  const { certFile, keyFile } = ours.files('m1');
  const requests: string[] = [];
  const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, (request, response) => {
    requests.push(`${request.method} ${request.url}`);
    response.end(JSON.stringify({ nowMs: Date.now(), authorities: pemOf(ours), ...introduction }));
  });
  await once(server.listen(0, host), 'listening');
  onTestFinished(() => void server.close());
  return { host, port: (server.address() as { port: number }).port, requests };
}

describe('init', () => {
  const closed = async (): Promise<OtherMaster> => ({ host, apiPort: await freePort(), raftPort: await freePort() });
  const noWait = { pause: (reason: string) => Promise.reject(new Error(`waits: ${reason}`)) };
  const offering = ({ raftPort: port }: OtherMaster, action: () => Promise<void>, own = token) =>
    whileOfferingHost({ host, port }, own, action);

  test('creates a cluster once every other master proves that it is empty', async () => {
    const [a, b] = [await closed(), await closed()];
    const found = () => waitForEmptyMasters([a, b], token, noWait);
    await expect(offering(a, found)).rejects.toThrow(/^waits: \S+ does not run "trimast join --config"$/);
    await offering(a, () => offering(b, found));
  });

  test('does not believe a host with another secret, or a master whose API is down', async () => {
    const other = await closed();
    const found = () => waitForEmptyMasters([other], token, noWait);
    await expect(offering(other, found, otherToken)).rejects.toThrow('waits with another token');
    const { port: raftPort } = await serve({});
    await expect(waitForEmptyMasters([{ ...other, raftPort }], token, noWait)).rejects.toThrow(/^waits: /);
  });

  test('refuses at once if another host is a master, even when one is empty', async () => {
    const [empty, master] = [await closed(), { ...(await closed()), apiPort: (await serve({})).port }];
    await expect(offering(empty, () => waitForEmptyMasters([empty, master], token, noWait))).rejects.toThrow(
      'is a master of an existing cluster',
    );
  });

  test('creates no cluster with an expired token, even as the only master', async () => {
    await expect(waitForEmptyMasters([], { ...token, endsMs: 1_000 }, noWait)).rejects.toThrow('the token expired');
  });
});

test('an installed host is refused if a listed master has another CA, and warned if none responds', async () => {
  const [same, rebuilt] = [await serve({}), await serve({ authorities: pemOf(theirs) })];
  const down = { host, port: await freePort() };
  expect(await requireSameCluster(pemOf(ours), [down, same])).toBeUndefined();
  expect(await requireSameCluster(pemOf(ours) + pemOf(theirs), [same, rebuilt])).toBeUndefined();
  await expect(requireSameCluster(pemOf(ours), [same, rebuilt])).rejects.toThrow('belongs to another cluster');
  expect(await requireSameCluster(pemOf(ours), [down])).toContain('was not checked');
});

describe('a joiner with a pre-shared token', () => {
  test('is told that --token does not take it', async () => {
    await expect(contactMaster(await serve({}), formatPresharedToken(token))).rejects.toThrow('join --config');
  });

  test('trusts only the CA that the proof is for, and sends only the ID', async () => {
    const tokenProof = authorityProof(token, hashOf(ours));
    const master = await serve({ authorities: pemOf(theirs) + pemOf(ours), tokenProof });
    expect(await completeToken(master, token)).toBe(formatJoinToken({ ...token, authority: hashOf(ours) }));
    expect(master.requests).toEqual([`GET /trimast/join?token=${token.id}`]);
  });

  test.each([
    [
      'a copied proof',
      () => ({ authorities: pemOf(theirs), tokenProof: authorityProof(token, hashOf(ours)) }),
      'cannot prove',
    ],
    ["another secret's proof", () => ({ tokenProof: authorityProof(otherToken, hashOf(ours)) }), 'cannot prove'],
    ['no such token', () => ({ tokenProof: null }), 'does not know the token'],
    ['an earlier release', () => ({}), 'runs an earlier release'],
  ])('refuses a master with %s', async (_, introduction, message) => {
    await expect(completeToken(await serve(introduction()), token)).rejects.toThrow(message);
  });
});
