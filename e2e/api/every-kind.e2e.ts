/** What `kubectl get -o yaml` prints can be given back as it is: whatever the kind, nothing is refused and nothing changes. */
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

/** Each object's text as `get -o yaml` prints it, by what it is. The many default roles are like one another: they are left out. */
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

/** Lines that one text has and the other has not, of every object that changed; `- ` for those that are gone. */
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

/** Without what applying changes by itself: the version, and kubectl's record of what was applied. */
function content(texts: Record<string, string>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(texts).map(([name, text]) => {
      const item = read(text);
      delete item.metadata.resourceVersion;
      delete item.metadata.annotations?.[lastApplied];
      if (Object.keys(item.metadata.annotations ?? {}).length === 0) delete item.metadata.annotations;
      // Of this kind alone annotations count as a change that its controller has to see.
      if (item.kind === 'Deployment') delete item.metadata.generation;
      return [name, writeYaml(item)];
    }),
  );
}

async function giveBack(how: string, texts: Record<string, string>): Promise<void> {
  await cluster.kubectl(`${how} -f -`, Object.values(texts).join('---\n'));
}

/** Kinds that can be read and written: their objects' `apiVersion/kind`, by the name that kubectl takes. */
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

// Events are served by two groups: one after the other.
const ownEvents = 'events.k8s.io/v1/Event';
const halves: readonly [string, (kind: string) => boolean][] = [
  ['all kinds', (kind) => kind !== ownEvents],
  ['events of their own group', (kind) => kind === ownEvents],
];

async function kindsOf(chosen: (kind: string) => boolean): Promise<string[]> {
  return [...(await kindsByName())].filter(([, kind]) => chosen(kind)).map(([name]) => name);
}

test('there is an object of each kind', async () => {
  const kinds = await kindsByName();
  const names = Object.keys(await printed([...kinds.keys()]));
  expect([...kinds.values()].filter((kind) => !names.some((name) => name.startsWith(`${kind}/`)))).toEqual([]);
});

test.each(halves)('replaced: %s', async (_, chosen) => {
  const kinds = await kindsOf(chosen);
  const before = await printed(kinds);
  await giveBack('replace', before);
  expect(changes(before, await printed(kinds))).toEqual({});
});

test.each(halves)('applied by the server, which takes note of the manager once: %s', async (_, chosen) => {
  const kinds = await kindsOf(chosen);
  const before = await printed(kinds);
  await giveBack('apply --server-side', before);
  const applied = await printed(kinds);
  expect(changes(content(before), content(applied))).toEqual({});
  await giveBack('apply --server-side', applied);
  expect(changes(applied, await printed(kinds))).toEqual({});
});

// Last: the record that it leaves is a change wherever else the object is given back.
test.each(halves)('applied by kubectl, which keeps a record of it: %s', async (_, chosen) => {
  const kinds = await kindsOf(chosen);
  const before = await printed(kinds);
  await giveBack('apply', before);
  expect(changes(content(before), content(await printed(kinds)))).toEqual({});
});
