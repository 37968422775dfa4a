/**
 * Records what a real kube-apiserver allows the default subjects and those in `setup.json` to do, for `table.test.ts`.
 * The server needs `Node,RBAC` authorization, and a controller manager for the aggregated roles.
 *
 *   node fuzz/authorization/record.ts KUBECONFIG
 *  Missing objects from `setup.json` are created first. The output, `kube.json.gz`, is committed. It holds an
 *  `AuthorizationTable`.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { gunzipSync, gzipSync } from 'node:zlib';
import { parse } from 'yaml';
import {
  type AuthorizationTable,
  type Cell,
  cellsOf,
  type Explicit,
  type PolicyKind,
  packBits,
  type Subject,
  type TableResource,
} from './cells.ts';

const output = new URL('./kube.json.gz', import.meta.url);
const setup = JSON.parse(readFileSync(new URL('./setup.json', import.meta.url), 'utf8')) as {
  objects: { path: string; object: object }[];
  subjects: Subject[];
};

/** The previous recording, whose explicit reviews are repeated. */
const recorded: AuthorizationTable = JSON.parse(gunzipSync(readFileSync(output)).toString());

interface Config {
  readonly clusters: { readonly cluster: Record<string, string> }[];
  readonly users: { readonly user: Record<string, string> }[];
}

const config = parse(readFileSync(process.argv[2] ?? '', 'utf8')) as Config;
const { server = '', 'certificate-authority-data': ca = '' } = config.clusters[0]!.cluster;
const { 'client-certificate-data': cert = '', 'client-key-data': key = '' } = config.users[0]!.user;
const decode = (data: string) => Buffer.from(data, 'base64');
const agent = new Agent({ keepAlive: true, maxSockets: 12, ca: decode(ca), cert: decode(cert), key: decode(key) });

// biome-ignore lint/suspicious/noExplicitAny: answers of many kinds
function call(method: string, path: string, body?: object): Promise<any> {
  return new Promise((resolve, reject) => {
    const outgoing = request(`${server}${path}`, { method, agent, headers: { 'content-type': 'application/json' } });
    outgoing.on('error', reject);
    outgoing.on('response', (incoming) => {
      const chunks: Buffer[] = [];
      incoming.on('data', (chunk: Buffer) => chunks.push(chunk));
      incoming.on('end', () => resolve(JSON.parse(Buffer.concat(chunks).toString())));
    });
    outgoing.end(body && JSON.stringify(body));
  });
}

async function discover(): Promise<TableResource[]> {
  const { groups } = await call('GET', '/apis');
  const versions: [string, string][] = [['', 'v1']];
  for (const { name, preferredVersion } of groups) versions.push([name, preferredVersion.version]);
  const found: TableResource[] = [];
  for (const [group, version] of versions) {
    const { resources } = await call('GET', group === '' ? `/api/${version}` : `/apis/${group}/${version}`);
    for (const { name } of resources) found.push([group, name]);
  }
  return found;
}

async function defaultSubjects(): Promise<Subject[]> {
  const found = new Map<string, Subject>();
  for (const kind of ['clusterrolebindings', 'rolebindings']) {
    const { items } = await call('GET', `/apis/rbac.authorization.k8s.io/v1/${kind}`);
    for (const { subjects = [] } of items) for (const subject of subjects) add(found, userOf(subject));
  }
  return [...found.values(), ...setup.subjects];
}

function add(found: Map<string, Subject>, subject: Subject): void {
  found.set(JSON.stringify(subject), subject);
}

function userOf({ kind, name, namespace }: { kind: string; name: string; namespace?: string }): Subject {
  if (kind === 'Group') return { user: 'member', groups: [name] };
  if (kind === 'User') return { user: name, groups: ['system:authenticated'] };
  const groups = ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, 'system:authenticated'];
  return { user: `system:serviceaccount:${namespace}:${name}`, groups };
}

async function review(subject: Subject, ask: Omit<Cell, 'url'> | { url: string; verb: string } | Explicit['ask']) {
  const attributes =
    'url' in ask && ask.url !== undefined
      ? { nonResourceAttributes: { path: ask.url, verb: ask.verb } }
      : { resourceAttributes: ask };
  const review = { apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview' };
  const spec = { user: subject.user, groups: subject.groups, ...attributes };
  const { status } = await call('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', { ...review, spec });
  return status as { allowed: boolean; denied?: boolean; reason?: string; evaluationError?: string };
}

async function main(): Promise<void> {
  for (const { path, object } of setup.objects) await call('POST', path, object);
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  const resources = await discover();
  const subjects = await defaultSubjects();
  const answers: string[] = [];
  for (const subject of subjects) {
    const cells = cellsOf(resources, subject);
    const bits: boolean[] = new Array(cells.length).fill(false);
    let next = 0;
    const worker = async () => {
      for (let index = next++; index < cells.length; index = next++) {
        bits[index] = (await review(subject, cells[index]!)).allowed;
      }
    };
    await Promise.all(Array.from({ length: 12 }, worker));
    answers.push(packBits(bits));
    console.log(`${subject.user} ${subject.groups.join(',')}: ${bits.filter(Boolean).length} of ${cells.length}`);
  }
  const explicit: Explicit[] = [];
  for (const { ask } of recorded.explicit) explicit.push({ ask, status: await review(ask.subject, ask) });
  const policy: Partial<Record<PolicyKind, object[]>> = {};
  for (const kind of ['clusterroles', 'clusterrolebindings', 'roles', 'rolebindings'] as const) {
    const { items } = await call('GET', `/apis/rbac.authorization.k8s.io/v1/${kind}`);
    policy[kind] = items.map(({ metadata, ...rest }: { metadata: Record<string, unknown> }) => {
      const { name, namespace, labels, annotations } = metadata;
      return { metadata: { name, namespace, labels, annotations }, ...rest };
    });
  }
  const { gitVersion } = await call('GET', '/version');
  const table: AuthorizationTable = {
    version: gitVersion,
    resources,
    subjects,
    answers,
    explicit,
    policy: policy as AuthorizationTable['policy'],
  };
  writeFileSync(output, gzipSync(JSON.stringify(table), { level: 9 }));
  agent.destroy();
}

await main();
