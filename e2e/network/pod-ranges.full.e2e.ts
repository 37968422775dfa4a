/** Adds a pod range to a running cluster whose range is exhausted. Needs root. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const timeout = 240_000;
const key = 'network.additionalPodCidrs';
const create = (items: object[]) =>
  cluster.kubectl('create -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));

/** Returns a pod that responds with the client's address. */
const server = (name: string, nodeName: string) => {
  const cgi = `printf '#!/bin/sh\\necho; echo $REMOTE_ADDR' > /w/cgi-bin/me; chmod +x /w/cgi-bin/me`;
  const command = ['sh', '-c', `mkdir -p /w/cgi-bin; ${cgi}; exec httpd -f -p 0.0.0.0:80 -h /w`];
  const containers = [{ name: 'main', image: 'trimast.local/busybox', command }];
  const spec = { nodeName, containers, terminationGracePeriodSeconds: 1 };
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name, labels: { app: name } }, spec };
};
const addressOf = (name: string) =>
  waitFor(`an address for ${name}`, async () => (await cluster.json<Pod>(`get pod ${name}`)).status?.podIP, timeout);
const ask = async (from: string, address: string) =>
  (await cluster.kubectl(`exec ${from} -- timeout 3 wget -q -O - http://${address}/cgi-bin/me`)).trim();

beforeAll(() => cluster.up('--masters', '1', '--workers', '2'), timeout);
afterAll(() => cluster.destroy());

test('when the pod range is exhausted, a node gets an event with advice, and gets a podCIDR once a range is added', {
  timeout,
}, async () => {
  await cluster.must('kill', 'worker-2');
  await cluster.kubectl('delete node worker-2');
  const absent = (index: number) => ({ apiVersion: 'v1', kind: 'Node', metadata: { name: `absent-${index}` } });
  await create(Array.from({ length: 256 }, (_, index) => absent(index)));
  const events = () => cluster.kubectl('get events --field-selector reason=CIDRNotAvailable');
  await waitFor('the event', async () => (await events()).includes(`trimast config set ${key}=`), timeout);

  await cluster.must('config', 'set', `${key}=172.30.0.0/16`);
  const haveRanges = async () =>
    (await cluster.json<{ items: Node[] }>('get nodes')).items.every(({ spec }) => spec?.podCIDR);
  await waitFor('a range for every node', haveRanges, timeout);
  const refusal = await cluster.trimast('config', 'unset', key);
  expect(refusal.code).not.toBe(0);
  expect(refusal.stdout + refusal.stderr).toContain('uses 172.30.0.0/24');
});

test('pods of the original and the added range reach each other without masquerading, and policies apply', {
  timeout,
}, async () => {
  await cluster.must('start', 'worker-2');
  await waitFor('the node', () => cluster.kubectl('get node worker-2'), timeout);
  await create([server('first', 'worker-1'), server('added', 'worker-2')]);
  const [first, added] = await Promise.all([addressOf('first'), addressOf('added')]);
  expect(added).toMatch(/^172\.30\.1\./);
  expect(await waitFor('the added range', () => ask('first', added), timeout)).toBe(first);
  expect(await waitFor('the first range', () => ask('added', first), timeout)).toBe(added);

  const spec = { podSelector: {}, ingress: [{ from: [{ podSelector: { matchLabels: { app: 'added' } } }] }] };
  await create([{ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: 'only' }, spec }]);
  const isDenied = (from: string, to: string) =>
    ask(from, to).then(
      () => false,
      () => true,
    );
  await waitFor('the policy', () => isDenied('first', added), timeout);
  expect(await ask('added', first)).toBe(added);
  await cluster.kubectl('label pod added app=other --overwrite');
  await waitFor('the peer to be dropped', () => isDenied('added', first), timeout);
});
