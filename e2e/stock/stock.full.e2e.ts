/**
 * Runs stock kubelet, kube-proxy, CoreDNS, kube-controller-manager and kube-scheduler against Trimast's API server.
 * Nodes join with a token and run ordinary workloads. Skipped without the binaries (see README.md here).
 */
import { existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node } from '../../src/api/generated/types/core-v1.ts';
import { waitFor } from '../support/cluster.ts';
import { StockCluster } from './stock-cluster.ts';

const bin = process.env.TRIMAST_STOCK_BIN ?? '';
const images = process.env.TRIMAST_STOCK_IMAGES;
/** An image of the conformance suite. */
const image = 'registry.k8s.io/e2e-test-images/agnhost:2.59';
const found = existsSync(join(bin, 'kubelet'));
const why = found ? '' : ' (skipped: no kubelet in TRIMAST_STOCK_BIN)';
let stock: StockCluster;

beforeAll(async () => {
  if (!found) return;
  stock = new StockCluster(mkdtempSync(join(tmpdir(), 'trimast-e2e-')));
  await stock.up({ bin, images, nodes: 2, masters: 1 });
}, 600_000);
afterAll(async () => {
  if (!found) return;
  await stock.down();
  await stock.cluster.destroy();
});

test.skipIf(!found)(`nodes get client and serving certificates from the cluster${why}`, async () => {
  const { items } = await stock.cluster.json<{ items: Node[] }>('get nodes');
  expect(items.map(({ status }) => status?.nodeInfo?.kubeletVersion)).toEqual([
    expect.stringMatching(/^v1/),
    expect.stringMatching(/^v1/),
  ]);
  const requests = await stock.cluster.kubectl('get csr -o jsonpath={.items[*].spec.signerName}');
  const signers = new Set(requests.split(' '));
  expect(signers).toEqual(new Set(['kubernetes.io/kube-apiserver-client-kubelet', 'kubernetes.io/kubelet-serving']));
});

test.skipIf(!found)(`a Service is reachable by name, and pod logs are readable${why}`, async () => {
  const { cluster } = stock;
  await cluster.kubectl(`create deployment web --replicas=2 --image=${image} -- /agnhost netexec --http-port=8080`);
  await cluster.kubectl('rollout status deployment/web --timeout=180s');
  await cluster.kubectl('expose deployment web --port=80 --target-port=8080');
  const names = (await cluster.kubectl('get pods -l app=web -o name')).trim().split('\n');
  const answer = await waitFor(
    'an answer from the Service',
    () => cluster.kubectl(`exec ${names[0]} -- curl -s --max-time 2 http://web.default.svc.cluster.local/hostname`),
    120_000,
  );
  expect(names).toContain(`pod/${answer}`);
  expect(await cluster.kubectl(`logs ${names[0]}`)).toContain('8080');
});

test.skipIf(!found)(`no component logged a panic, or a denied or unsupported request${why}`, () => {
  const refused = stock.complaints(/forbidden|could not find the requested resource|no kind .* is registered|panic/i);
  // Ignores denials of `system:anonymous`, because a kubelet is anonymous until it has its first certificate.
  expect(refused.filter((line) => !line.includes('system:anonymous'))).toEqual([]);
});
