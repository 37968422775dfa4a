/**
 * Compares every default subject's permissions with the decisions recorded from a real kube-apiserver (`record.ts`).
 */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { beforeAll, expect, it } from 'vitest';
import type { SubjectAccessReview } from '../../src/api/generated/types/authorization-v1.ts';
import type { ClusterRole, PolicyRule } from '../../src/api/generated/types/rbac-v1.ts';
import type { GroupVersionResource, TypedObject } from '../../src/api/types.ts';
import { createTestApi } from '../../src/apiserver/testing/test-api.ts';
import { subjectAccessReview } from '../../src/apiserver/virtual/access-review.ts';
import { planAggregation } from '../../src/controllers/cluster-role-aggregation/plan.ts';
import {
  type AuthorizationTable,
  type Cell,
  cellsOf,
  type Explicit,
  type PolicyKind,
  type UrlCell,
  unpackBits,
} from './cells.ts';

const table: AuthorizationTable = JSON.parse(
  gunzipSync(readFileSync(new URL('./kube.json.gz', import.meta.url))).toString(),
);
const setup: { readonly objects: readonly { readonly path: string; readonly object: TypedObject }[] } = JSON.parse(
  readFileSync(new URL('./setup.json', import.meta.url), 'utf8'),
);
const rbac = (resource: PolicyKind): GroupVersionResource => ({
  group: 'rbac.authorization.k8s.io',
  version: 'v1',
  resource,
});

let test: Awaited<ReturnType<typeof createTestApi>>;

beforeAll(async () => {
  test = await createTestApi({ policy: true });
  for (const { path, object } of setup.objects) {
    await test.client.create(resourceOf(path), object).catch((error: { reason?: string }) => {
      if (error.reason !== 'AlreadyExists') throw error;
    });
  }
  await aggregate();
}, 60_000);

function resourceOf(path: string): GroupVersionResource {
  const parts = path.split('/').slice(1);
  const [group, version] = parts[0] === 'api' ? ['', parts[1]!] : [parts[1]!, parts[2]!];
  return { group, version, resource: parts.at(-1)! };
}

/** Aggregates ClusterRoles as the controller does, until nothing changes. */
async function aggregate(): Promise<void> {
  for (let changed = true; changed; ) {
    changed = false;
    const { items } = await test.client.list<ClusterRole & TypedObject>(rbac('clusterroles'));
    for (const role of items) {
      const rules = planAggregation(role, items);
      if (!rules) continue;
      await test.client.update(rbac('clusterroles'), { ...role, rules });
      changed = true;
    }
  }
}

/** Whether the rule covers only kinds that are built into Trimast but not into Kubernetes. */
function isOfOwnKinds({ apiGroups = [] }: PolicyRule): boolean {
  return (
    apiGroups.length > 0 &&
    apiGroups.every((group) => group.endsWith('.trimast.io') || group === 'snapshot.storage.k8s.io')
  );
}

it(`the default roles and bindings match Kubernetes ${table.version}, apart from rules for Trimast's own kinds`, async () => {
  for (const kind of ['clusterroles', 'clusterrolebindings', 'roles', 'rolebindings'] as const) {
    const all = (await test.client.list<TypedObject & { rules?: PolicyRule[] }>(rbac(kind))).items;
    const items = all.filter(({ rules = [] }) => rules.length === 0 || !rules.every(isOfOwnKinds));
    const known = new Map(items.map((item) => [`${item.metadata?.namespace}/${item.metadata?.name}`, item]));
    for (const real of table.policy[kind]) {
      const ours = known.get(`${real.metadata.namespace}/${real.metadata.name}`);
      expect(ours, `${kind} ${real.metadata.name}`).toBeDefined();
      const { apiVersion, kind: _, metadata, ...rest } = structuredClone(ours!);
      if (rest.rules) rest.rules = rest.rules.filter((rule) => !isOfOwnKinds(rule));
      const { labels, annotations } = metadata!;
      const { metadata: realMetadata, ...realRest } = real;
      expect({ labels, annotations, ...sorted(rest) }, `${kind} ${real.metadata.name}`).toEqual({
        labels: realMetadata.labels,
        annotations: realMetadata.annotations,
        ...sorted(realRest),
      });
    }
    expect(items.length, kind).toBe(table.policy[kind].length);
  }
});

function sorted<T extends { rules?: object[] | null }>(rest: T): T {
  return { ...rest, ...(rest.rules && { rules: rest.rules.map(ruleText).sort() }) };
}

function ruleText(rule: object): string {
  return JSON.stringify(Object.entries(rule).sort(([a], [b]) => (a < b ? -1 : 1)));
}

it('the authorizer agrees with every decision recorded from kube-apiserver', async () => {
  const differences: string[] = [];
  let count = 0;
  for (const [index, subject] of table.subjects.entries()) {
    const cells = cellsOf(table.resources, subject);
    const answers = unpackBits(table.answers[index]!, cells.length);
    for (const [at, cell] of cells.entries()) {
      count++;
      const { allowed } = await test.api.authorizer.authorize({ user: userOf(subject), ...attributesOf(cell) });
      if (allowed !== answers[at]) differences.push(`${subject.user} ${JSON.stringify(cell)}: ${allowed}`);
    }
  }
  expect(differences).toEqual([]);
  expect(count).toBeGreaterThan(50_000);
});

function userOf({ user, groups }: { readonly user: string; readonly groups: readonly string[] }) {
  return { name: user, groups };
}

function attributesOf(cell: Cell | UrlCell) {
  if ('url' in cell) return { verb: cell.url === undefined ? '' : cell.verb, path: cell.url };
  const { verb, group, resource, subresource, namespace } = cell;
  return { verb, resource: { group, version: '*', resource }, subresource, namespace, path: '' };
}

it('access reviews return the same status and reason as kube-apiserver, except for one deliberate difference', async () => {
  const differences: object[] = [];
  for (const { ask, status } of table.explicit) {
    const { subject, url, ...resourceAttributes } = ask;
    const attributes =
      url === undefined ? { resourceAttributes } : { nonResourceAttributes: { path: url, verb: ask.verb } };
    const spec = { user: subject.user, groups: [...subject.groups], ...attributes };
    const object = { apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview', spec };
    const context = { user: { name: 'admin', groups: ['system:masters'] } };
    const answered = (await subjectAccessReview.answer(test.api, context, { object } as never, {
      resource: subjectAccessReview,
    })) as SubjectAccessReview;
    if (!isSame(answered.status as Explicit['status'], status) && !isDeliberate(ask)) {
      differences.push({ ask: JSON.stringify(ask), ours: answered.status, real: status });
    }
  }
  expect(differences).toEqual([]);
});

/**
 * Compares two review results. If RBAC allowed the request in both, the reasons are not compared, because
 * kube-apiserver names an arbitrary one of the bindings that allow it.
 */
function isSame(ours: Explicit['status'] | undefined, real: Explicit['status']): boolean {
  const text = JSON.stringify(ours);
  // Strips the authorizer's name from kube-apiserver's reason, because Trimast omits it
  // (docs/reference/differences.md).
  if (text === JSON.stringify({ ...real, reason: real.reason?.replace(/^(rbac|node): /gm, '') })) return true;
  const allowed = 'RBAC: allowed by ';
  const both = ours?.reason?.startsWith(allowed) && real.reason?.startsWith(allowed);
  return both === true && ours?.allowed === real.allowed;
}

/**
 * A deliberate difference: Trimast authorizes a node to get a pod that does not exist, because the node's agent waits
 * for the 404.
 */
function isDeliberate({ resource, name, verb }: Explicit['ask']): boolean {
  return resource === 'pods' && name === 'nobody' && verb === 'get';
}
