/** Tests add-ons on a local cluster, with the real Traefik and the real Helm. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { helmImage, traefikImage } from '../support/addon-images.ts';
import { Cluster } from '../support/cluster.ts';
import { startFragileSite } from '../support/fragile-site.ts';
import { launcher } from '../support/machines/masters.ts';
import { must } from '../support/machines/run.ts';

const cluster = new Cluster();
const work = mkdtempSync(join(tmpdir(), 'trimast-addons-'));
const slowly = { interval: 1_000, timeout: 180_000 };
const helm = (...args: string[]) =>
  must(process.env.TRIMAST_HELM ?? 'helm', ['--kubeconfig', cluster.kubeconfig, ...args]);

function write(path: string, content: string): string {
  mkdirSync(dirname(join(work, path)), { recursive: true });
  writeFileSync(join(work, path), content);
  return join(work, path);
}

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1', '--addons', 'helm');
  const [traefik, helmName] = (await must(launcher, ['addon', 'images', 'ingress', 'helm'])).trim().split('\n');
  for (const archive of [await traefikImage(traefik), await helmImage(helmName!)])
    await cluster.must('image', 'load', archive);
}, 600_000);

afterAll(async () => {
  await cluster.destroy();
  rmSync(work, { recursive: true, force: true });
}, 180_000);

const site = `---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}
---
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: web
      image: trimast.local/busybox:latest
      imagePullPolicy: IfNotPresent
      command: [sh, -c, 'mkdir -p /tmp/www && echo hello >/tmp/www/index.html && exec httpd -f -p 8080 -h /tmp/www']
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec:
  rules:
    - host: ingress.test
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web}
spec:
  parentRefs: [{namespace: trimast-ingress, name: default}]
  hostnames: [gateway.test]
  rules: [{backendRefs: [{name: web, port: 80}]}]
---
{apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: {name: strip}, spec: {stripPrefix: {prefixes: [/shop]}}}
---
apiVersion: traefik.io/v1alpha1
kind: IngressRoute
metadata: {name: web}
spec:
  routes: [{match: 'Host(\`traefik.test\`)', middlewares: [{name: strip}], services: [{name: web, port: 80}]}]
`;

test('ingress reports an image pull failure, serves an Ingress, an HTTPRoute and an IngressRoute, and keeps route objects when disabled', async () => {
  const image = '127.0.0.1:1/traefik:v3';
  const refused = await cluster.trimast('addon', 'enable', 'ingress', '--set', `image=${image}`);
  expect(refused.stderr).toContain(`cannot pull ${image}`);
  expect(await cluster.must('addon', 'list')).toMatch(/^ingress +built-in +Failed +DaemonSet .* cannot pull/m);
  await cluster.must('addon', 'enable', 'ingress', '--set', 'image=');

  await cluster.kubectl('apply -f -', site);
  const status = () => cluster.kubectl('get ingress web -o jsonpath={.status.loadBalancer.ingress[0].ip}');
  await expect.poll(status, slowly).not.toBe('');
  const host = await status();
  const ask = (name: string, path = '/') =>
    new Promise<string>((resolve, reject) => {
      const options = { host, path, headers: { host: name }, agent: false, signal: AbortSignal.timeout(5_000) };
      get(options, (response) => resolve(text(response))).on('error', reject);
    });
  const answers = () => Promise.all([ask('ingress.test'), ask('gateway.test'), ask('traefik.test', '/shop/')]);
  await expect.poll(answers, slowly).toEqual(Array(3).fill('hello\n'));
  expect(await cluster.kubectl('get ingress web -o jsonpath={.spec.ingressClassName}')).toBe('traefik');

  const output = await cluster.must('addon', 'disable', 'ingress');
  expect(output).toContain('kept CustomResourceDefinition httproutes.gateway.networking.k8s.io: it still has objects');
  expect(await cluster.kubectl('get httproutes,ingressroutes -o name')).toMatch(/httproute.*\ningressroute/);
  expect(await cluster.kubectl('get namespaces,crds,ingressclasses -o name')).not.toMatch(
    /trimast-ingress|grpc|\/traefik$/m,
  );
}, 900_000);

test('ingress delivers a POST whole and at most once, or returns a 5xx status', async () => {
  await cluster.must('addon', 'enable', 'ingress');
  const { post, uploads } = await startFragileSite(cluster);
  await expect.poll(() => uploads('upload.test'), slowly).toEqual(['200 20000', '502 Bad Gateway']);
  expect(await uploads('retry.test')).toEqual(['200 20000']);
  await expect.poll(() => post('pages.test', 'count', 1), slowly).toBe('200 1');
  expect(await post('pages.test', 'fail', 0)).toMatch(/^50\d/);
  expect(await cluster.kubectl('exec up -- cat /tmp/calls')).toBe('call\n');
}, 900_000);

test('a HelmChart is installed, survives a failed upgrade, and keeps its claims when it is uninstalled', async () => {
  write('chart/Chart.yaml', 'apiVersion: v2\nname: shop\nversion: 1.0.0\n');
  write(
    'chart/templates/all.yaml',
    `apiVersion: v1
kind: ConfigMap
metadata: {name: shop, labels: {size: {{ .Values.size | quote }}}}
data: {greeting: {{ required "greeting is required" .Values.greeting | quote }}}
{{- range .Values.claims }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: {{ . }}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
{{- end }}
`,
  );
  await helm('package', join(work, 'chart'), '--destination', work);
  const chartContent = readFileSync(join(work, 'shop-1.0.0.tgz'), 'base64');
  const enable = (set: object) => {
    const spec = { chartContent, targetNamespace: 'shop', createNamespace: true, backOffLimit: 0, set };
    const chart = { apiVersion: 'helm.cattle.io/v1', kind: 'HelmChart', metadata: { name: 'shop' }, spec };
    return cluster.trimast('addon', 'enable', 'shop', '-f', write('shop.json', JSON.stringify(chart)));
  };
  const config = (path: string) => cluster.kubectl(`-n shop get configmap shop -o jsonpath={${path}}`);
  const history = async () =>
    (JSON.parse(await helm('history', 'shop', '-n', 'shop', '-o', 'json')) as { status: string }[]).map(
      (one) => one.status,
    );

  expect((await enable({})).stderr).toMatch(/^.*HelmChart default\/shop: .*greeting is required\n/);
  const greeting = 'a, b and $(HOME)';
  expect(await enable({ greeting, claims: '{one,two}' })).toMatchObject({ code: 0 });
  expect(await config('.data.greeting')).toBe(greeting);
  expect(await helm('list', '-n', 'shop')).toMatch(/shop\s+shop\s+1\s.*deployed/);

  expect((await enable({ greeting: 'new', size: 'not a label', claims: '{one,two}' })).stderr).toMatch(
    /UPGRADE FAILED.*not a label/,
  );
  expect(await history()).toEqual(['deployed', 'failed']);
  expect(await config('.data.greeting')).toBe(greeting);

  expect(await enable({ greeting: 'new', claims: '{one,three}' })).toMatchObject({ code: 0 });
  await cluster.kubectl(
    'apply -f -',
    'apiVersion: helm.cattle.io/v1\nkind: HelmChartConfig\nmetadata: {name: shop}\nspec: {valuesContent: "size: big"}',
  );
  await expect.poll(() => config('.metadata.labels.size'), slowly).toBe('big');

  await cluster.must('addon', 'disable', 'shop');
  expect(await helm('list', '-n', 'shop', '--all', '--short')).toBe('');
  const left = (await cluster.kubectl('-n shop get configmaps,pvc -o name')).trim().split('\n');
  expect(left.map((name) => name.split('/')[1])).toEqual(['kube-root-ca.crt', 'one', 'three', 'two']);
  expect(await cluster.kubectl('-n kube-system get jobs -o name')).toBe('');
}, 900_000);
