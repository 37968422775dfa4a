import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ConfigMap, Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { ManualClock } from '../../lib/clock.ts';
import { type Harness, harness } from '../testing/harness.ts';
import { tokenCleanerController } from './cleaner.ts';
import { detachedSignature } from './signature.ts';
import { bootstrapSignerController } from './signer.ts';

const hourMs = 3_600_000;
const info = { namespace: 'kube-public', name: 'cluster-info' };
let clock: ManualClock;
let h: Harness;
beforeEach(() => {
  clock = new ManualClock(10 * hourMs);
  h = harness(clock);
});
afterEach(() => h.stop());

function token(id: string, fields: Readonly<Record<string, string>> = {}): Secret {
  const text = { 'token-id': id, 'token-secret': '0123456789abcdef', 'usage-bootstrap-signing': 'true', ...fields };
  const data = Object.fromEntries(Object.entries(text).map(([key, value]) => [key, btoa(value)]));
  const metadata = { name: `bootstrap-token-${id}`, namespace: 'kube-system' };
  return { apiVersion: 'v1', kind: 'Secret', type: 'bootstrap.kubernetes.io/token', metadata, data };
}
const inMs = (ms: number) => ({ expiration: new Date(clock.nowMs() + ms).toISOString() });
const names = () => h.client.all(resources.secrets).map(({ metadata }) => metadata?.name);
const signed = () => Object.keys(h.client.find<ConfigMap>(resources.configMaps, info)?.data ?? {}).sort();

test("a signature matches kubeadm's byte for byte", () => {
  // Generated with k8s.io/cluster-bootstrap/token/jws 0.35.4.
  expect(detachedSignature('apiVersion: v1\n', 'abcdef', '0123456789abcdef')).toBe(
    'eyJhbGciOiJIUzI1NiIsImtpZCI6ImFiY2RlZiJ9..K1chermAQEq0rdqy-ehj0VDfmA_ytv8Wzh9g26FldrE',
  );
});

test('cluster-info has a signature for each signing token until the token expires', async () => {
  const data = { kubeconfig: 'apiVersion: v1\n', 'jws-kubeconfig-gone00': 'old' };
  h.client.seed(resources.configMaps, { apiVersion: 'v1', kind: 'ConfigMap', metadata: info, data } as ConfigMap);
  h.client.seed(resources.secrets, token('aaaaaa'));
  h.client.seed(resources.secrets, token('bbbbbb', { 'usage-bootstrap-signing': 'false' }));
  h.client.seed(resources.secrets, token('cccccc', inMs(-1)));
  h.client.seed(resources.secrets, token('dddddd', { 'token-id': 'other0' }));
  void bootstrapSignerController(h.context).run();
  await h.client.until(() => signed().join() === 'jws-kubeconfig-aaaaaa,kubeconfig');

  await h.client.create(resources.secrets, token('eeeeee', inMs(hourMs)));
  await h.client.until(() => signed().join() === 'jws-kubeconfig-aaaaaa,jws-kubeconfig-eeeeee,kubeconfig');
  await h.client.idle();
  clock.advance(hourMs);
  await h.client.until(() => signed().join() === 'jws-kubeconfig-aaaaaa,kubeconfig');

  await h.client.delete(resources.secrets, { namespace: 'kube-system', name: 'bootstrap-token-aaaaaa' });
  await h.client.until(() => signed().join() === 'kubeconfig');
});

test('deletes bootstrap tokens whose expiration has passed or is invalid, and no other Secrets', async () => {
  h.client.seed(resources.secrets, token('aaaaaa', inMs(hourMs)));
  h.client.seed(resources.secrets, token('bbbbbb'));
  h.client.seed(resources.secrets, token('cccccc', { expiration: 'tomorrow' }));
  h.client.seed(resources.secrets, { ...token('dddddd', inMs(-1)), type: 'Opaque' });
  void tokenCleanerController(h.context).run();
  await h.client.until(() => names().length === 3);
  await h.client.idle();
  expect(names()).toContain('bootstrap-token-aaaaaa');
  clock.advance(hourMs);
  await h.client.until(() => names().length === 2);
  expect(names().sort()).toEqual(['bootstrap-token-bbbbbb', 'bootstrap-token-dddddd']);
});
