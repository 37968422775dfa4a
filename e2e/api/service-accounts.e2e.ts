/**
 * Tests that a pod's mounted token authenticates as its ServiceAccount until the pod is deleted, and that `pki renew`
 * does not disturb a running pod.
 */
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const folder = '/var/run/secrets/kubernetes.io/serviceaccount';

const pod = JSON.stringify({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'robot' },
  spec: {
    serviceAccountName: 'robot',
    terminationGracePeriodSeconds: 0,
    containers: [{ name: 'main', image: 'trimast.local/busybox', command: ['sleep', 'infinity'] }],
  },
});

beforeAll(async () => {
  await cluster.up('--masters', '3', '--workers', '1');
  await cluster.kubectl('create serviceaccount robot');
  await cluster.kubectl('apply -f -', pod);
  await cluster.kubectl('wait --for=condition=Ready pod/robot --timeout=60s');
});

afterAll(() => cluster.destroy());

async function ask(token: string, ca: string): Promise<{ code: number; message: string }> {
  const members = await cluster.members();
  const { address: host, ports } = members.find(({ kind }) => kind === 'lb')!;
  const path = '/api/v1/namespaces/default/configmaps';
  return new Promise((resolve, reject) => {
    const headers = { authorization: `Bearer ${token}` };
    const outgoing = request({ host, port: ports.api, path, headers, ca, agent: false }, async (incoming) => {
      const chunks = await incoming.toArray();
      resolve({ code: incoming.statusCode ?? 0, message: JSON.parse(Buffer.concat(chunks).toString()).message });
    });
    outgoing.on('error', reject);
    outgoing.end();
  });
}

test("a pod's mounted token authenticates as its ServiceAccount until the pod is deleted", async () => {
  const [token, ca, namespace] = await Promise.all(
    ['token', 'ca.crt', 'namespace'].map((file) => cluster.kubectl(`exec robot -- cat ${folder}/${file}`)),
  );
  expect(namespace).toBe('default');
  expect(ca).toBe(readFileSync(join(cluster.dir, 'pki/ca.crt'), 'utf8'));
  for (let attempt = 0; attempt < 6; attempt++) {
    expect(await ask(token!, ca!)).toMatchObject({
      code: 403,
      message: expect.stringContaining('User "system:serviceaccount:default:robot" cannot list resource "configmaps"'),
    });
  }
  await cluster.kubectl('delete pod robot');
  await waitFor('the token to end with its pod', async () => (await ask(token!, ca!)).code === 401);
});

/** Returns the fingerprint of the certificate that each port presents, keyed by member and port. */
async function shown(): Promise<Record<string, string>> {
  const members = await cluster.members();
  const ports = members.flatMap(({ name, address: host, ports }) =>
    Object.entries(ports).map(([port, number]) => ({ id: `${name} ${port}`, host, port: number })),
  );
  const one = ({ id, host, port }: (typeof ports)[number]) =>
    new Promise<[string, string]>((resolve, reject) => {
      const socket = connect({ host, port, rejectUnauthorized: false, ALPNProtocols: ['h2', 'http/1.1'] }, () => {
        resolve([id, socket.getPeerCertificate().fingerprint256]);
        socket.destroy();
      });
      socket.on('error', reject);
    });
  return Object.fromEntries(await Promise.all(ports.map(one)));
}

test('"pki renew" replaces the certificates on all master and agent ports, and a running pod is not restarted', async () => {
  await cluster.kubectl('apply -f -', pod);
  await cluster.kubectl('wait --for=condition=Ready pod/robot --timeout=60s');
  const before = await shown();
  expect(Object.keys(before)).toEqual(expect.arrayContaining(['master-1 etcd', 'master-1 api', 'worker-1 https']));
  await cluster.must('pki', 'renew');
  await waitFor('new certificates on every port', async () => {
    const now = await shown();
    // The load balancer has no certificate of its own: it passes a master's TLS connection through.
    return Object.entries(before).every(([id, fingerprint]) => now[id] !== fingerprint || id.startsWith('lb'));
  });
  // Also checks the internal connections: from a master to the agent, and from the agent to a restarted master.
  expect(await cluster.kubectl('exec robot -- echo there')).toBe('there\n');
  const life = 'get pod robot -o jsonpath={.metadata.uid}/{.status.containerStatuses[0].restartCount}';
  const lived = await cluster.kubectl(life);
  for (const master of ['master-1', 'master-2', 'master-3']) await cluster.must('restart', master);
  await cluster.kubectl('wait --for=condition=Ready node/worker-1 --timeout=30s');
  await cluster.kubectl('annotate pod robot seen=again');
  expect(await cluster.kubectl('exec robot -- echo there')).toBe('there\n');
  expect(await cluster.kubectl(life)).toBe(lived);
});
