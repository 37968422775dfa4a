/**
 * Replaces the CA under load, with certificates that are valid for two minutes. No write may fail, every process must
 * get new certificates, and existing connections must stay open. `TRIMAST_CERTIFICATE_MINUTES=10` repeats the CA
 * replacement for ten minutes.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ConfigMap } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { connect } from '../support/writer.ts';

const minutes = Number(process.env.TRIMAST_CERTIFICATE_MINUTES ?? 0);
const lifeMinutes = 2;
const writesPerSecond = 20;
/** How often the client rereads its kubeconfig. kubectl would do so for every call. */
const rereadMs = 2_000;

const cluster = new Cluster();
beforeAll(() => cluster.up('--masters', '3', '--workers', '1', '--certificate-minutes', String(lifeMinutes)));
afterAll(() => cluster.destroy());

interface Certs {
  readonly authorities: readonly { readonly name: string; readonly signs: boolean }[];
  readonly members: readonly { readonly name: string; readonly issuer: string; readonly beginsMs: number }[];
  readonly unknown: readonly string[];
}

const certs = async () => JSON.parse(await cluster.must('certs', '-o', 'json')) as Certs;

function startWriting() {
  const failures: string[] = [];
  const pending = new Set<Promise<unknown>>();
  let written = 0;
  let client = connect(cluster.kubeconfig);
  const reread = setInterval(() => {
    const [old, running] = [client, [...pending]];
    client = connect(cluster.kubeconfig);
    void Promise.allSettled(running).then(() => old.close());
  }, rereadMs);
  const write = setInterval(() => {
    const name = `write-${written++}`;
    const object: ConfigMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace: 'default', name } };
    const one = client
      .create(resources.configMaps, object)
      .catch((error: unknown) => failures.push(`${new Date().toISOString()} ${name}: ${String(error)}`));
    pending.add(one);
    void one.finally(() => pending.delete(one));
  }, 1_000 / writesPerSecond);
  return {
    async stop() {
      clearInterval(reread);
      clearInterval(write);
      await Promise.all(pending);
      client.close();
      return { written, failures };
    },
  };
}

/** Returns the issuer of the certificate at a port, as seen by a client that trusts `ca`. */
function issuerAt(host: string, port: number, ca: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connectTls({ host, port, ca, checkServerIdentity: () => undefined }, () => {
      resolve(socket.getPeerCertificate().issuer.CN as string);
      socket.destroy();
    });
    socket.on('error', reject);
  });
}

test('the CA is replaced under load, and every process gets a certificate from the new CA', {
  timeout: 600_000 + minutes * 60_000,
}, async () => {
  const firstAuthority = readFileSync(join(cluster.dir, 'pki', 'ca.crt'), 'utf8');
  // Sets a timeout, because by default a watch ends after 30 to 60 minutes, as in Kubernetes.
  const path = `/api/v1/namespaces/default/configmaps?watch=true&timeoutSeconds=${(minutes + 60) * 60}`;
  const watch = cluster.spawnKubectl(['get', '--raw', path]);
  let seen = '';
  watch.stdout.on('data', (piece: Buffer) => {
    seen += piece;
  });
  const writer = startWriting();
  const startedMs = Date.now();
  let rounds = 0;
  do {
    rounds++;
    const output = await cluster.must('certs', 'authority', 'replace');
    expect(output).toMatch(/trust: [\s\S]*issue: [\s\S]*drop: [\s\S]*Done: the authority is/);
    if (minutes > 0) await new Promise((resolve) => setTimeout(resolve, lifeMinutes * 60_000));
  } while (Date.now() - startedMs < minutes * 60_000);

  const { authorities, members, unknown } = await certs();
  expect(authorities).toHaveLength(1);
  const { name: authority } = authorities[0]!;
  expect(unknown).toEqual([]);
  expect(members).toHaveLength(5);
  for (const member of members) expect(member.issuer, member.name).toBe(authority);
  const current = readFileSync(join(cluster.dir, 'pki', 'ca.crt'), 'utf8');
  for (const { kind, name, address, ports } of (await cluster.status()).members) {
    if (kind === 'master')
      for (const port of [ports.api, ports.grpc, ports.raft, ports.etcd])
        expect(await issuerAt(address, port!, current), `${name} ${port}`).toBe(authority);
    if (kind === 'agent') expect(await issuerAt(address, ports.https!, current), name).toBe(authority);
    // A pod that loaded the old CA still trusts the masters, because the old CA cross-signs the new one.
    if (kind === 'master' && rounds === 1) await issuerAt(address, ports.api!, firstAuthority);
  }
  const { written, failures } = await writer.stop();
  expect(failures).toEqual([]);
  // The watch has been open since the start of the test, on a connection with a certificate from the old CA.
  await waitFor('the last write on the old watch', async () => seen.includes(`"name":"write-${written - 1}"`));
  expect(watch.exitCode).toBeNull();
  watch.kill();
  const rootCa = await cluster.json<{ data: Record<string, string> }>('get configmap kube-root-ca.crt');
  expect(rootCa.data['ca.crt']).toBe(current);
  process.stdout.write(
    `${rounds} authorities in ${Math.round((Date.now() - startedMs) / 1000)} s, ${written} writes\n`,
  );
});
