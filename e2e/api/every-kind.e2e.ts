/**
 * Checks that, for every kind that can be read and updated, the output of `kubectl get -o yaml` can be submitted again.
 * It must be accepted, and change nothing except the metadata that an apply maintains.
 */
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readYaml, writeYaml } from '../../src/lib/yaml/index.ts';
import { type ApiServerAlone, startApiServer } from '../../src/server/testing/api-server.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

let server: ApiServerAlone;
let cluster: Cluster;
const namespace = 'every-kind';
const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';
const folder = resolve(import.meta.dirname, 'every-kind');

interface Item {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    resourceVersion?: string;
    generation?: number;
    annotations?: Record<string, string>;
  };
}

beforeAll(async () => {
  server = await startApiServer();
  cluster = new Cluster(server.folder);
  await cluster.kubectl(`create namespace ${namespace}`);
  await cluster.kubectl(`-n ${namespace} create serviceaccount default`);
  await cluster.kubectl(`-n ${namespace} create -f ${folder}`);
  await cluster.kubectl('wait --for=condition=Established crd/things.every-kind.example.com');
  const custom = join(folder, 'custom/thing.yaml');
  await waitFor('the new kind', async () => (await cluster.kubectl(`-n ${namespace} create -f ${custom}`)) !== '');
  await cluster.kubectl(
    `-n ${namespace} apply --server-side --subresource=status --field-manager=reporter -f ${join(folder, 'status')}`,
  );
});

afterAll(async () => {
  await server.stop();
});

/**
 * Returns each object's `get -o yaml` text, keyed by its identity. Omits the default RBAC roles and bindings, which are
 * all similar.
 */
async function printed(kinds: readonly string[]): Promise<Record<string, string>> {
  const others = '--selector=!kubernetes.io/bootstrapping';
  const list = await cluster.kubectl(`get ${kinds.join(',')} --all-namespaces ${others} -o yaml`);
  const items = list.slice(list.indexOf('items:\n') + 'items:\n'.length, list.indexOf('\nkind: List\n') + 1);
  const texts = items.split(/^- /m).slice(1);
  return Object.fromEntries(texts.map((text) => text.replace(/^ {2}/gm, '')).map((text) => [nameOf(read(text)), text]));
}

function read(text: string): Item {
  return readYaml(text) as Item;
}

function nameOf({ apiVersion, kind, metadata }: Item): string {
  return [apiVersion, kind, metadata.namespace, metadata.name].filter(Boolean).join('/');
}

/** Returns the differing lines of each changed object. Removed lines start with `- ` and added lines with `+ `. */
function changes(before: Record<string, string>, after: Record<string, string>): Record<string, string[]> {
  const names = new Set([...Object.keys(before), ...Object.keys(after)]);
  const changed = [...names].filter((name) => before[name] !== after[name]);
  return Object.fromEntries(
    changed.map((name) => {
      const [old, now] = [before, after].map((texts) => (texts[name] ?? '').split('\n'));
      const lines = [
        ...old!.filter((line) => !now!.includes(line)).map((line) => `- ${line}`),
        ...now!.filter((line) => !old!.includes(line)).map((line) => `+ ${line}`),
      ];
      return [name, lines];
    }),
  );
}

/**
 * Removes the fields that an apply may change: the resource version, kubectl's last-applied annotation and a
 * Deployment's generation.
 */
function content(texts: Record<string, string>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(texts).map(([name, text]) => {
      const item = read(text);
      delete item.metadata.resourceVersion;
      delete item.metadata.annotations?.[lastApplied];
      if (Object.keys(item.metadata.annotations ?? {}).length === 0) delete item.metadata.annotations;
      // Ignores the generation of Deployments, the only kind whose generation increases when an annotation changes.
      if (item.kind === 'Deployment') delete item.metadata.generation;
      return [name, writeYaml(item)];
    }),
  );
}

async function giveBack(how: string, texts: Record<string, string>): Promise<void> {
  await cluster.kubectl(`${how} -f -`, Object.values(texts).join('---\n'));
}

/** Maps the kubectl name of each readable and writable kind to its `apiVersion/kind`. */
async function kindsByName(): Promise<Map<string, string>> {
  const lines = (await cluster.kubectl('api-resources --verbs=get,update --no-headers')).trim().split('\n');
  const rows = lines.map((line) => line.split(/\s+/));
  return new Map(
    rows.map((row) => {
      const [version, kind] = [row.at(-3)!, row.at(-1)!];
      const group = version.includes('/') ? `.${version.split('/').reverse().join('.')}` : '';
      return [`${row[0]}${group}`, `${version}/${kind}`];
    }),
  );
}

// Two API groups serve the same Events, so the groups are tested separately.
const ownEvents = 'events.k8s.io/v1/Event';
const halves: readonly [string, (kind: string) => boolean][] = [
  ['all kinds', (kind) => kind !== ownEvents],
  ['events of their own group', (kind) => kind === ownEvents],
];

async function kindsOf(chosen: (kind: string) => boolean): Promise<string[]> {
  return [...(await kindsByName())].filter(([, kind]) => chosen(kind)).map(([name]) => name);
}

test('the cluster contains an object of every kind that can be read and updated', async () => {
  const kinds = await kindsByName();
  const names = Object.keys(await printed([...kinds.keys()]));
  expect([...kinds.values()].filter((kind) => !names.some((name) => name.startsWith(`${kind}/`)))).toEqual([]);
});

test.each(halves)('kubectl replace changes nothing: %s', async (_, chosen) => {
  const kinds = await kindsOf(chosen);
  const before = await printed(kinds);
  await giveBack('replace', before);
  expect(changes(before, await printed(kinds))).toEqual({});
});

test.each(halves)(
  'server-side apply changes no content, and a second apply does not even change the resource version: %s',
  async (_, chosen) => {
    const kinds = await kindsOf(chosen);
    const before = await printed(kinds);
    await giveBack('apply --server-side', before);
    const applied = await printed(kinds);
    expect(changes(content(before), content(applied))).toEqual({});
    await giveBack('apply --server-side', applied);
    expect(changes(applied, await printed(kinds))).toEqual({});
  },
);

// Runs last, because the last-applied annotation that it leaves would appear as a change in the other tests.
test.each(halves)(
  'client-side apply changes no content apart from its last-applied annotation: %s',
  async (_, chosen) => {
    const kinds = await kindsOf(chosen);
    const before = await printed(kinds);
    await giveBack('apply', before);
    expect(changes(content(before), content(await printed(kinds)))).toEqual({});
  },
);
