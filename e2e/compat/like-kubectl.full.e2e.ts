/**
 * Compares `trimast apply`, `get`, `delete`, `scale` and `logs` with the real kubectl. Apart from a few deliberate
 * differences, the output, exit codes and resulting objects must agree. For commands that write, each program has its
 * own namespace.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ConfigMap, Pod, Service } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import { HttpClient } from '../../src/client/http-client.ts';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { readYaml } from '../../src/lib/yaml/index.ts';
import { Cluster, findKubectls, type Output, waitFor } from '../support/cluster.ts';
import { separators, writeManifests } from './like-kubectl/manifests.ts';

const cluster = new Cluster();
const inputs = join(cluster.dir, 'inputs');
const [theirs, ours, shared] = ['side-k', 'side-t', 'shared'];
const lamps = { group: 'example.com', version: 'v1', resource: 'lamps' };
const compared = [resources.configMaps, resources.deployments, resources.services, lamps];
let client: HttpClient;
let kubectlMinor: number;

/**
 * Splits a command line into arguments and appends the namespace flag. `@name` stands for a file defined in
 * manifests.ts, and `''` for an empty argument.
 */
const argsOf = (line: string, namespace: string) =>
  `${line} -n=${namespace}`.split(' ').map((word) => word.replace(/^@/, `${inputs}/`).replace(/^''$/, ''));
const kubectl = (line: string, namespace: string) => cluster.tryKubectl(argsOf(line, namespace));
const trimast = (line: string, namespace: string) => cluster.trimast(...argsOf(line, namespace));

async function prepare(line: string, namespaces = [theirs, ours]): Promise<void> {
  for (const output of await Promise.all(namespaces.map((namespace) => kubectl(line, namespace))))
    expect(output.code, output.stderr).toBe(0);
}

beforeAll(async () => {
  const [minor, binary] = [...(await findKubectls())].sort(([a], [b]) => Number(a) - Number(b)).at(-1)!;
  kubectlMinor = Number(minor);
  cluster.useKubectl(binary);
  await cluster.up('--masters', '1', '--workers', '1');
  client = new HttpClient(loadKubeconfig(cluster.kubeconfig));
  writeManifests(inputs);
  for (const name of [theirs, ours, shared])
    await client.create(resources.namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  await prepare('apply -f @lamps.json -f @talker.json -f @maps.json', [shared]);
  await waitFor('lamps', () => client.list(lamps));
}, 600_000);
afterAll(async () => {
  client?.close();
  await cluster.destroy();
});

/** Returns the namespace's objects without fields that always differ or that controllers write asynchronously. */
async function objectsIn(namespace: string): Promise<unknown> {
  const lists = await Promise.all(compared.map((resource) => client.list(resource, { namespace })));
  const incidental = /^(uid|resourceVersion|generation|creationTimestamp|managedFields|status|clusterIPs?)$|revision$/;
  const objects = lists.flatMap(({ items }) => items).filter(({ metadata }) => metadata?.name !== 'kube-root-ca.crt');
  const text = JSON.stringify(objects, (key, value) =>
    key === 'deletionTimestamp' ? true : incidental.test(key) ? undefined : value,
  );
  return JSON.parse(text.replaceAll(namespace, 'NAMESPACE'));
}

function stdoutOf({ stdout }: Output): string {
  const text = stdout
    .replace(/^( {8}"resourceVersion": )"\d+"(?=\n {4}}\n}\n$)/m, '$1""')
    .replace(/side-[kt]/g, 'NAMESPACE')
    .replace(/(?<= )\d+[sm](\d+s)?( +|$)/gm, 'AGE ');
  return kubectlMinor < 34 ? text.replace(/ from \S+ namespace/g, '') : text;
}

/**
 * Expects the same stdout and matching exit codes: for a usage error, trimast exits with 2 and kubectl with 1. Error
 * messages are not compared.
 */
function expectSame(mine: Output, real: Output, code: number): void {
  expect([mine.code, real.code], `trimast: ${mine.stderr}\nkubectl: ${real.stderr}`).toEqual([code, Math.min(code, 1)]);
  expect(stdoutOf(mine)).toBe(stdoutOf(real));
  expect(mine.stderr !== '', `trimast: ${mine.stderr}\nkubectl: ${real.stderr}`).toBe(real.stderr !== '');
}

type Step = readonly [line: string, exitCode: number, preparation?: string];

/** Defines one test for each step. Each step depends on the previous ones. */
function changes(steps: readonly Step[]): void {
  test.for(steps)('%s', async ([line, code, preparation]) => {
    if (preparation) await prepare(preparation);
    const [mine, real] = await Promise.all([trimast(line, ours), kubectl(line, theirs)]);
    expectSame(mine, real, code);
    expect(await objectsIn(ours)).toEqual(await objectsIn(theirs));
  });
}

describe('apply', () => {
  changes([
    ['apply -f @web-1.json --dry-run=client', 0],
    ['apply -f @web-1.json --dry-run=server', 0],
    ['apply -f @web-1.json --dry-run=ture', 2],
    ['apply -f @web-1.json -f @maps.json -f @service-1.json -f @lamp-1.json -f @held-1.json -f @pod.json', 0],
    ['apply -f @web-1.json -f @maps.json -f @service-1.json -f @lamp-1.json -f @held-1.json', 0],
    ['apply -f @web-2.json --dry-run=server', 0],
    ['apply -f @web-2.json -f @service-2.json -f @lamp-2.json', 0, 'set env deployment/web THEIRS=kept'],
    [
      'apply -f @held-2.json',
      0,
      'patch cm held --type=json -p [{"op":"add","path":"/metadata/finalizers/-","value":"example.com/c"}]',
    ],
    [
      'apply -f @lamp-2.json',
      0,
      'patch lamp desk --type=json -p [{"op":"add","path":"/spec/bulbs/0/drift","value":1}]',
    ],
    ['apply -f @web-3.json', 0],
    ['apply -f @misspelt.json', 1],
    ['apply -f @misspelt-web.json', 1],
    ['apply -f @misspelt.json --validate=warn', 0],
    ['apply -f @partly-invalid.json', 1],
    ['apply -f @elsewhere.json', 1],
    ['apply -f @tree', 0, 'create configmap one --from-literal=theirs=kept'],
    ['apply -R -f @tree', 0],
    ['apply -f @api.json --server-side', 0],
    ['apply -f @api.json --server-side', 1, 'scale deployment/api --replicas=1'],
    ['apply -f @api.json --server-side --force-conflicts', 0],
    ['apply -f @api.json --force-conflicts', 2],
  ]);

  test('each program reports as unchanged the objects that the other program applied', async () => {
    expect((await kubectl('apply -f @maps.json', ours)).stdout).toMatch(/^(\S+ unchanged\n){7}$/);
    expect((await trimast('apply -f @maps.json', theirs)).stdout).toMatch(/^(\S+ unchanged\n){7}$/);
  });

  test('unlike kubectl, reports "unchanged" for a reapplied pod, and keeps Service ports that differ only in protocol apart', async () => {
    expect(await trimast('apply -f @pod.json', ours)).toMatchObject({ code: 0, stdout: 'pod/twice unchanged\n' });
    for (const [file, names] of [
      ['dns-1', ['udp']],
      ['dns-2', ['udp', 'tcp']],
      ['dns-1', ['udp']],
    ] as const) {
      expect(await trimast(`apply -f @${file}.json`, shared)).toMatchObject({ code: 0 });
      const { spec } = await client.get<Service>(resources.services, { namespace: shared, name: 'dns' });
      expect(spec?.ports?.map(({ name }) => name)).toEqual(names);
    }
  });
});

describe('scale', () => {
  changes([
    ['scale deployment/web --replicas=1 --dry-run=client', 0],
    ['scale deployment/web --replicas=1 --dry-run=server', 0],
    ['scale deployment web api --replicas=1', 0],
    ['scale deploy/web --current-replicas=3 --replicas=0', 1],
    ['scale deploy/web --current-replicas=1 --replicas=0', 0],
    ['scale deploy -l app=api --replicas=0', 0],
    ['scale deploy -l app=none --replicas=0', 1],
    ['scale -f @web-3.json --replicas=0', 0],
    ['scale deploy/missing deploy/web --replicas=0', 1],
    ['scale deploy --replicas=1', 2],
    ['scale deploy/web --replicas=-1', 2],
    ['scale configmap/a --replicas=1', 1],
  ]);
});

describe('delete', () => {
  changes([
    ["delete configmap ''", 2],
    ['delete configmap/', 2],
    ['delete configmap', 2],
    ["delete configmap -l ''", 2],
    ['delete configmap a -l late=true', 2],
    ['delete configmap a --all', 2],
    ['delete configmap a -A', 2],
    ['delete configmap a --cascade=orphans', 2],
    ['delete configmap a --force --grace-period=5', 2],
    ['delete -f @elsewhere.json', 1],
    ['delete configmap a --dry-run=client', 0],
    ['delete configmap a --dry-run=server', 0],
    ['delete configmap a missing b', 1],
    ['delete configmap a c --ignore-not-found', 0],
    ['delete cm/d deploy/misspelt lamp/desk', 0],
    ['delete cm,svc -l late=true', 0],
    ['delete cm -l late=true', 0],
    ['delete cm e --force', 0],
    ['delete -R -f @tree', 0],
    ['delete cm held --timeout=1s', 1],
    ['delete cm held --wait=false', 0],
    ['delete deploy --all --cascade=foreground', 0],
  ]);

  test.each([
    ['', 0],
    [' --cascade=orphan', 1],
  ])('"delete job once%s" leaves %i pods', async (option, count) => {
    const podsIn = async (namespace: string) =>
      (await client.list(resources.pods, { namespace, labelSelector: 'job-name=once' })).items.length;
    const counts = () => Promise.all([ours, theirs].map(podsIn));
    await prepare('create -f @job.json');
    await expect.poll(counts, { timeout: 60_000 }).toEqual([1, 1]);
    const line = `delete job once${option}`;
    expectSame(await trimast(line, ours), await kubectl(line, theirs), 0);
    await expect.poll(counts, { timeout: 60_000 }).toEqual([count, count]);
  });

  test('--grace-period=0 without --force gives a bound pod a grace period of one second instead of removing it', async () => {
    const metadata = { name: 'bound' };
    const spec = { nodeName: 'worker-1', containers: [{ name: 'c', image: 'none' }] };
    for (const [run, namespace] of [
      [trimast, ours],
      [kubectl, theirs],
    ] as const) {
      const created = await client.create<Pod>(resources.pods, {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { ...metadata, namespace },
        spec,
      });
      await run('delete pod bound --grace-period=0 --wait=false', namespace);
      // Checks only the first change after the deletion, because the agent shortens the grace period once the pod has
      // stopped.
      const since = {
        namespace,
        fieldSelector: 'metadata.name=bound',
        resourceVersion: created.metadata?.resourceVersion,
      };
      for await (const { type, object } of client.watch<Pod>(resources.pods, since)) {
        const { deletionTimestamp, deletionGracePeriodSeconds } = (object as Pod).metadata ?? {};
        if (type !== 'DELETED' && !deletionTimestamp) continue;
        expect([type, deletionGracePeriodSeconds]).toEqual(['MODIFIED', 1]);
        break;
      }
    }
  });
});

describe('reading', () => {
  let pod: string;
  beforeAll(async () => {
    await prepare('rollout status deployment/talker --timeout=200s', [shared]);
    const { items } = await client.list<Pod>(resources.pods, { namespace: shared });
    pod = items[0]!.metadata!.name!;
    for (const { metadata } of items)
      for (const container of ['first', 'second'])
        await waitFor('a log', async () =>
          (await kubectl(`logs ${metadata?.name} ${container}`, shared)).stdout.includes('5'),
        );
  }, 300_000);

  test.for<Step>([
    ['get pods', 0],
    ['get all', 0],
    ['get deploy,svc -o wide --show-labels', 0],
    ['get cm a b --no-headers', 0],
    ['get cm/a deploy/talker', 0],
    ['get cm a missing', 1],
    ['get cm missing --ignore-not-found', 0],
    ['get cm,ns -A -l kubernetes.io/metadata.name=shared', 0],
    ['get ns -A -l kubernetes.io/metadata.name=shared', 0],
    ['get cm -A --field-selector metadata.name=before', 0],
    ['get cm,deploy -o name', 0],
    ['get -f @maps.json', 0],
    ['get lamps', 0],
    ['get lamps -o json', 0],
    ['get svc talker -o json', 0],
    ['get svc talker -o json --show-managed-fields', 0],
    ['get cm a -l late=true -o name', 2],
    ['get cm a -A', 2],
    ['get cm/a b', 2],
    ['get nothing', 2],
    ['get cm -o xml', 2],
    ['logs POD', 0],
    ['logs pod/POD second', 0],
    ['logs POD -c second --tail=2 --timestamps', 0],
    ['logs POD -c first --tail=-1 --limit-bytes=10', 0],
    ['logs POD -c first --since=1h', 0],
    ['logs POD -c first --since-time=2100-01-01T00:00:00Z', 0],
    ['logs deployment/talker --timestamps', 0],
    ['logs svc/talker -c second', 0],
    ['logs POD -c first --previous', 1],
    ['logs POD -c third', 1],
    ['logs POD first -c second', 2],
    ['logs POD -l app=talker', 2],
    ['logs missing', 1],
    ['logs cm/a', 1],
  ])('%s', async ([typed, code]) => {
    const line = typed.replace('POD', pod);
    const [mine, real] = await Promise.all([trimast(line, shared), kubectl(line, shared)]);
    expectSame(mine, real, code);
    if (code === 0) expect(mine.stderr).toBe(real.stderr);
  });

  test('a list of one type includes its resourceVersion, which kubectl omits', async () => {
    const { stdout } = await trimast('get cm -o json', shared);
    expect(JSON.parse(stdout).metadata.resourceVersion).toMatch(/^\d+$/);
  });

  test('get -o yaml prints the same values as kubectl', async () => {
    const [mine, real] = await Promise.all([trimast, kubectl].map((run) => run('get cm,svc -o yaml', shared)));
    expect(readYaml(mine!.stdout)).toEqual(readYaml(real!.stdout));
    expect(mine!.stdout).toContain('kind: List');
  });

  test('kubectl can parse the Unicode line separators in the output of "trimast get -o yaml"', async () => {
    await trimast('apply -f @separators.json', shared);
    const { stdout } = await trimast('get cm separators -o yaml', shared);
    const read = await cluster.tryKubectl('label --local -f - a=b -o json'.split(' '), stdout);
    expect((JSON.parse(read.stdout) as ConfigMap).data).toEqual(separators);
  });
});
