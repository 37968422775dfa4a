/**
 * Tests that the Services and NetworkPolicies of one namespace do not block those of another, and that an object gets
 * an event if a node cannot load its rules.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../support/cluster.ts';

const cluster = new Cluster();
const slowly = { interval: 1_000, timeout: 180_000 };

const apply = (namespace: string, apiVersion: string, kind: string, name: string, rest: object, metadata = {}) =>
  cluster.kubectl(
    'apply -f -',
    JSON.stringify({ apiVersion, kind, metadata: { namespace, name, ...metadata }, ...rest }),
  );

async function serve(namespace: string): Promise<void> {
  const command = ['sh', '-c', 'mkdir /w && echo hello > /w/index.html && exec httpd -f -p 8080 -h /w'];
  const containers = [{ name: 'main', image: 'trimast.local/busybox', command }];
  await apply(
    namespace,
    'v1',
    'Pod',
    'web',
    { spec: { containers, terminationGracePeriodSeconds: 0 } },
    { labels: { app: 'web' } },
  );
  await cluster.kubectl(`-n ${namespace} wait pod/web --for=condition=Ready --timeout=180s`);
}

beforeAll(() => cluster.up('--masters', '1', '--workers', '1'), 600_000);
afterAll(() => cluster.destroy(), 180_000);

test('a pod starts and its Service responds, although another namespace has oversized policies and invalid Services', async () => {
  for (const name of ['a', 'b']) await cluster.kubectl(`create namespace ${name}`);
  await serve('a');
  const many = <T>(length: number, make: (index: number) => T) => Array.from({ length }, (_, index) => make(index));
  const policy = (name: string, rule: object) =>
    apply('a', 'networking.k8s.io/v1', 'NetworkPolicy', name, { spec: { podSelector: {}, egress: [rule] } });
  await policy('long', { to: [{ ipBlock: { cidr: '0.0.0.0/0', except: many(100, (i) => `198.18.${2 * i}.0/24`) } }] });
  const to = many(200, (i) => ({ podSelector: { matchLabels: { app: `app-${i}` } } }));
  await policy('large', { to, ports: many(200, (i) => ({ port: `name-${i}` })) });
  const spec = { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080 }] };
  await apply('a', 'v1', 'Service', 'dotted', { spec: { ...spec, externalIPs: ['64:ff9b::198.51.100.1'] } });
  const annotations = { 'service.beta.kubernetes.io/load-balancer-source-ranges': 'office' };
  await apply('a', 'v1', 'Service', 'office', { spec: { ...spec, type: 'LoadBalancer' } }, { annotations });

  await serve('b');
  await apply('b', 'v1', 'Service', 'web', { spec });
  await expect
    .poll(() => cluster.kubectl('-n b exec web -- timeout 10 wget -qO- http://web.b.svc.cluster.local'), slowly)
    .toBe('hello\n');
  await expect.poll(() => cluster.kubectl('-n a events --for networkpolicy/large'), slowly).toMatch(/RulesNotLoaded/);
  await expect.poll(() => cluster.kubectl('-n a describe service office'), slowly).toMatch(/InvalidSourceRanges/);
}, 600_000);
