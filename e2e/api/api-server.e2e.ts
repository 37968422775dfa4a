/**
 * Tests API server features beyond object storage, such as proxies, certificate signing requests, tokens in Secrets,
 * metrics and the audit log.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster, waitFor } from '../support/cluster.ts';
import { missingSeries, seriesOfMasters, seriesOfNodes } from '../support/monitored-series.ts';

const cluster = new Cluster();
const folder = mkdtempSync(join(tmpdir(), 'trimast-e2e-api-'));
const page = '<a href="/next">next</a>';

beforeAll(async () => {
  writeFileSync(
    join(folder, 'policy.yaml'),
    `apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- {level: Metadata, resources: [{group: "", resources: [secrets]}]}
- {level: RequestResponse, resources: [{group: certificates.k8s.io}], verbs: [create]}
`,
  );
  const config = join(folder, 'api.json');
  writeFileSync(config, JSON.stringify({ audit: { policyFile: 'policy.yaml', log: { path: 'audit.log' } } }));
  await cluster.up('--masters', '1', '--workers', '1', '--apiserver-config', config);
  const script = `mkdir /www; printf '${page}' > /www/index.html; busybox httpd -f -p 8080 -h /www`;
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web', labels: { app: 'web' } },
    spec: {
      terminationGracePeriodSeconds: 0,
      containers: [
        {
          name: 'c',
          image: 'trimast.local/busybox',
          command: ['sh', '-c', script],
          ports: [{ name: 'http', containerPort: 8080 }],
          resources: { limits: { cpu: '200m' } },
          readinessProbe: { httpGet: { port: 'http' }, periodSeconds: 1 },
        },
      ],
    },
  };
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'web' },
    spec: { selector: { app: 'web' }, ports: [{ name: 'page', port: 80, targetPort: 'http' }] },
  };
  await cluster.kubectl('apply -f -', `${JSON.stringify(pod)}\n${JSON.stringify(service)}`);
  await cluster.kubectl('wait --for=condition=Ready pod/web --timeout=120s');
});
afterAll(async () => {
  await cluster.destroy();
  rmSync(folder, { recursive: true, force: true });
});

test('the API server proxies requests to pods, services and nodes', async () => {
  const root = '/api/v1/namespaces/default';
  const raw = (path: string) => cluster.kubectl(`get --raw ${path}`);
  const linked = (prefix: string) => `<a href="${prefix}/next">next</a>`;
  await waitFor(
    'the service',
    async () => (await cluster.tryKubectl(['get', '--raw', `${root}/services/web:page/proxy/`])).code === 0,
  );
  for (const of of ['pods/web', 'pods/web:8080', 'services/web:page', 'services/web:80']) {
    expect(await raw(`${root}/${of}/proxy/index.html`)).toBe(linked(`${root}/${of}/proxy`));
  }
  expect(await raw('/api/v1/nodes/worker-1/proxy/healthz')).toBe('ok');
  const missing = await cluster.tryKubectl(['get', '--raw', `${root}/services/web:none/proxy/`]);
  expect(missing.stderr).toContain('no endpoints available for service "web"');
});

test('an approved certificate signing request yields a certificate that authenticates its user', async () => {
  const [key, csr] = [join(folder, 'jane.key'), join(folder, 'jane.csr')];
  execFileSync(
    'openssl',
    ['req', '-new', '-newkey', 'rsa:2048', '-nodes', '-keyout', key, '-out', csr, '-subj', '/O=dev/CN=jane'],
    {
      stdio: 'pipe',
    },
  );
  const object = {
    apiVersion: 'certificates.k8s.io/v1',
    kind: 'CertificateSigningRequest',
    metadata: { name: 'jane' },
    spec: {
      request: readFileSync(csr).toString('base64'),
      signerName: 'kubernetes.io/kube-apiserver-client',
      expirationSeconds: 3600,
      usages: ['client auth'],
    },
  };
  await cluster.kubectl('create -f -', JSON.stringify(object));
  await cluster.kubectl('certificate approve jane');
  const certificate = await waitFor('a certificate', () =>
    cluster.kubectl('get csr jane -o jsonpath={.status.certificate}'),
  );
  const answer = await ask('/api/v1/pods', { cert: Buffer.from(certificate, 'base64'), key: readFileSync(key) });
  expect([answer.code, answer.text]).toEqual([403, expect.stringContaining('User \\"jane\\" cannot list resource')]);
});

test('a Secret of type service-account-token receives a token that authenticates as the account', async () => {
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'kubernetes.io/service-account-token',
    metadata: { name: 'token', annotations: { 'kubernetes.io/service-account.name': 'default' } },
  };
  await cluster.kubectl('create -f -', JSON.stringify(secret));
  const token = await waitFor('a token', () => cluster.kubectl('get secret token -o jsonpath={.data.token}'));
  const headers = { authorization: `Bearer ${Buffer.from(token, 'base64')}` };
  const answer = await ask('/api/v1/pods', { headers });
  expect(answer.text).toContain('system:serviceaccount:default:default');
  expect(answer.headers['x-kubernetes-pf-flowschema-uid']).toBe(
    await cluster.kubectl('get flowschema service-accounts -o jsonpath={.metadata.uid}'),
  );
});

test('serves metrics, health checks and the built-in APIServices', async () => {
  const metrics = await cluster.kubectl('get --raw /metrics');
  expect(missingSeries(metrics, ['apiserver_longrunning_requests', 'trimast_raft_term'])).toEqual([]);
  expect(await cluster.kubectl('get --raw /readyz?verbose')).toContain('[+]poststarthook/rbac/bootstrap-roles ok');
  const services = await waitFor('APIServices', async () => {
    const names = await cluster.kubectl('get apiservices -o name');
    return names.includes('/v1.apps') && names;
  });
  expect(services).toContain('apiservice.apiregistration.k8s.io/v1.\n');
});

test('a service account with metrics access can scrape the expected series from a master and a node, but cannot read container logs', async () => {
  await cluster.kubectl('create serviceaccount scraper');
  const role = 'create clusterrole scraper --verb=get --resource=nodes/metrics --dry-run=client -o json';
  const { rules, ...named } = JSON.parse(await cluster.kubectl(role));
  const pages = { nonResourceURLs: ['/metrics', '/metrics/slis'], verbs: ['get'] };
  await cluster.kubectl('create -f -', JSON.stringify({ ...named, rules: [...rules, pages] }));
  await cluster.kubectl('create clusterrolebinding scraper --clusterrole=scraper --serviceaccount=default:scraper');
  await cluster.kubectl('get pods');
  const headers = { authorization: `Bearer ${(await cluster.kubectl('create token scraper')).trim()}` };
  const worker = (await cluster.members()).find(({ name }) => name === 'worker-1')!;
  const read = async (path: string, at?: { host: string; port: number }) => (await ask(path, { headers }, at)).text;
  const ofMasters = await waitFor('metrics that the account may read', async () => {
    const { code, text } = await ask('/metrics', { headers });
    return code === 200 && text;
  });
  expect(missingSeries(ofMasters, seriesOfMasters)).toEqual([]);
  expect(missingSeries(await read('/metrics/slis'), ['kubernetes_healthcheck type=readyz'])).toEqual([]);
  const node = { host: worker.address, port: 10250 };
  for (const [page, series] of Object.entries(seriesOfNodes)) {
    const left = await waitFor(
      `all series of ${page}`,
      async () => {
        const missing = missingSeries(await read(page, node), series);
        return missing.length === 0 ? ['none'] : Promise.reject(new Error(missing.join('\n')));
      },
      30_000,
    );
    expect(left).toEqual(['none']);
  }
  const refused = await ask('/containerLogs/default/web/c', { headers }, node);
  expect([refused.code, refused.text]).toEqual([403, expect.stringContaining('may not get nodes/proxy')]);
});

test('the audit log records a request at the level that the policy sets, and contains no Secret data', async () => {
  await cluster.kubectl('create secret generic hidden --from-literal=password=hunter2');
  const events = await waitFor('audit events', async () => {
    const lines = readFileSync(join(folder, 'audit.log'), 'utf8').trim().split('\n');
    const parsed = lines.map((line) => JSON.parse(line));
    return parsed.some(({ objectRef }) => objectRef?.name === 'hidden') && parsed;
  });
  const created = events.find(
    ({ objectRef, verb }) => objectRef?.resource === 'certificatesigningrequests' && verb === 'create',
  );
  expect(created).toMatchObject({
    level: 'RequestResponse',
    stage: 'ResponseComplete',
    requestObject: { metadata: { name: 'jane' } },
  });
  expect(JSON.stringify(events)).not.toContain(Buffer.from('hunter2').toString('base64'));
});

interface Answer {
  readonly code: number;
  readonly text: string;
  readonly headers: Record<string, string | string[] | undefined>;
}

async function ask(
  path: string,
  options: { cert?: Buffer; key?: Buffer; headers?: Record<string, string> },
  at?: { readonly host: string; readonly port: number },
): Promise<Answer> {
  const { address, ports } = (await cluster.members()).find(({ kind }) => kind === 'lb')!;
  const { host, port } = at ?? { host: address, port: ports.api };
  const ca = readFileSync(join(cluster.dir, 'pki', 'ca.crt'));
  return new Promise((resolve, reject) => {
    request({ host, port, path, ca, agent: false, ...options }, async (incoming) => {
      const text = Buffer.concat(await incoming.toArray()).toString();
      resolve({ code: incoming.statusCode ?? 0, text, headers: incoming.headers });
    })
      .on('error', reject)
      .end();
  });
}
