import { expect, test } from 'vitest';
import { ruleTablesOf } from './rule-tables.ts';

const linesOf = (kind: string, object: object) =>
  ruleTablesOf(kind, { metadata: { name: 'x', namespace: 'shop' }, ...object }).map(({ rows, empty }) => {
    const lines = rows.map((cells) =>
      cells
        .map((cell) => (typeof cell === 'string' ? cell : `[${cell.kind} ${cell.namespace}/${cell.name}]`))
        .join(' | '),
    );
    return lines.length > 0 ? lines : empty;
  });

test("an Ingress's tables list its paths, default backend and certificates", () => {
  const backend = { service: { name: 'web', port: { number: 80 } } };
  const spec = {
    rules: [{ host: 'a.example', http: { paths: [{ path: '/api', pathType: 'Prefix', backend }] } }, { host: 'b' }],
    defaultBackend: { resource: { kind: 'Bucket', name: 'static' } },
    tls: [{ hosts: ['a.example'], secretName: 'cert' }],
  };
  expect(linesOf('ingresses.networking.k8s.io', { spec })).toEqual([
    [
      'a.example | /api | Prefix | [services shop/web]',
      'b | * |  | default backend',
      '* | * | Default backend | Bucket static',
    ],
    ['a.example | [secrets shop/cert]'],
  ]);
});

test("a role's table lists its resource and URL rules, or says that it has none", () => {
  const rules = [
    { apiGroups: ['', 'apps'], resources: ['pods'], verbs: ['get', 'list'] },
    { nonResourceURLs: ['/healthz'], verbs: ['get'] },
  ];
  const kind = 'clusterroles.rbac.authorization.k8s.io';
  expect(linesOf(kind, { rules })).toEqual([['core, apps | pods | all | get, list', ' | /healthz |  | get']]);
  expect(linesOf(kind, { rules: null })).toEqual(['This role grants no permissions.']);
});

test("a role binding's table links to its role and service accounts", () => {
  const binding = {
    roleRef: { kind: 'ClusterRole', name: 'view' },
    subjects: [{ kind: 'ServiceAccount', name: 'ci' }],
  };
  expect(linesOf('rolebindings.rbac.authorization.k8s.io', binding)).toEqual([
    ['ServiceAccount | [serviceaccounts shop/ci] | [clusterroles.rbac.authorization.k8s.io /view]'],
  ]);
});

test("a NetworkPolicy's tables distinguish an empty rule, which allows all traffic, from having no rules", () => {
  const from = [{ podSelector: { matchLabels: { app: 'web' } } }, { namespaceSelector: {} }];
  const spec = { policyTypes: ['Ingress', 'Egress'], ingress: [{}, { from, ports: [{ port: 80, endPort: 90 }] }] };
  expect(linesOf('networkpolicies.networking.k8s.io', { spec })).toEqual([
    ['anywhere | all', 'pods with app=web in this namespace\nall pods in all namespaces | 80-90/TCP'],
    'This policy allows no egress traffic.',
  ]);
});
