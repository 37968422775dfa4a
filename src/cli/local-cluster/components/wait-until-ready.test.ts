import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { startHttpHarness } from '../../../apiserver/testing/http-harness.ts';
import type { ClusterPaths } from '../paths.ts';
import type { Cluster } from '../topology.ts';
import { waitForNodes } from './wait-until-ready.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-ready-'));
const ends: (() => unknown)[] = [() => rmSync(folder, { recursive: true })];
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
});

test('waitForNodes waits for /readyz even when all nodes are Ready', async () => {
  let problem: string | undefined = 'there is no namespace default yet';
  let timesAsked = 0;
  const http = await startHttpHarness({
    readiness: {
      objects() {
        timesAsked++;
        return problem;
      },
    },
  });
  ends.push(() => http.stop());
  const { ca, cert, key } = http.tlsOf('admin');
  const base64 = (pem: unknown) => Buffer.from(String(pem)).toString('base64');
  const kubeconfig = join(folder, 'kubeconfig');
  const config = {
    'current-context': 'test',
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    clusters: [
      {
        name: 'test',
        cluster: { server: `https://localhost:${http.server.port}`, 'certificate-authority-data': base64(ca) },
      },
    ],
    users: [{ name: 'test', user: { 'client-certificate-data': base64(cert), 'client-key-data': base64(key) } }],
  };
  writeFileSync(kubeconfig, JSON.stringify(config));
  let isReady = false;
  const waiting = waitForNodes({ members: [] } as unknown as Cluster, { kubeconfig } as ClusterPaths, [], []).then(
    () => {
      isReady = true;
    },
  );
  // The first check failed, and it is being retried.
  await expect.poll(() => timesAsked).toBeGreaterThan(1);
  expect(isReady).toBe(false);
  problem = undefined;
  await waiting;
});
