import { expect, test } from 'vitest';
import { describeCondition } from './conditions.ts';
import { formatDuration, parseDuration } from './duration.ts';
import { plural, sectionsOf, words } from './kind-names.ts';
import { formatBytes, parseQuantity } from './quantity.ts';
import { formatSelector, relatedTo } from './related.ts';
import { toneOf } from './tone.ts';

test('durations are parsed, and formatted with at most two units', () => {
  expect(['5m12s', '3d4h', '<unknown>', '7'].map(parseDuration)).toEqual([312_000, 273_600_000, undefined, undefined]);
  const written = [400, 45_000, 312_000, 12_000_000, 43_200_000, 187_200_000, 40 * 86_400_000];
  expect(written.map(formatDuration)).toEqual(['0s', '45s', '5m12s', '3h20m', '12h', '2d4h', '40d']);
});

test('kind names are split into words and pluralized', () => {
  expect(words('HTTPRoute')).toBe('HTTP route');
  const kinds = ['Pod', 'Ingress', 'NetworkPolicy', 'Endpoints', 'PersistentVolumeClaim', 'StorageClass', 'Gateway'];
  expect(kinds.map(plural)).toEqual([
    'Pods',
    'Ingresses',
    'NetworkPolicies',
    'Endpoints',
    'PersistentVolumeClaims',
    'StorageClasses',
    'Gateways',
  ]);
});

test('the menu lists common kinds first, has a section for custom resources, and has no duplicates', () => {
  const kind = (id: string) => {
    const [resource = '', ...group] = id.split('.');
    const common = { version: 'v1', kind: resource, namespaced: true, shortNames: [], subresources: [] };
    return { id, resource, group: group.join('.'), ...common };
  };
  const ids = ['leases.coordination.k8s.io', 'boats.example.com', 'pods', 'events.events.k8s.io', 'events'];
  const sections = sectionsOf(ids.map(kind)).map(({ title, kinds }) => [title, kinds.map(({ id }) => id)]);
  expect(sections).toEqual([
    ['Workloads', ['pods']],
    ['Cluster', ['events']],
    ['Custom resources', ['boats.example.com']],
    ['More', ['leases.coordination.k8s.io']],
  ]);
});

test('known and unknown condition types get a readable text and are classified as good or bad', () => {
  const say = (kind: string, type: string, status: string) => {
    const { text, isGood } = describeCondition(kind, { type, status });
    return `${isGood ? '+' : '-'} ${text}`;
  };
  expect(say('Node', 'MemoryPressure', 'False')).toBe('+ No memory pressure');
  expect(say('Deployment', 'Available', 'False')).toBe('- Minimum replicas unavailable');
  expect(say('Node', 'Ready', 'Unknown')).toBe('- Ready: unknown');
  expect(say('PersistentVolumeClaim', 'Unused', 'False')).toBe('+ Used by a pod');
  expect(say('Boat', 'EngineRunning', 'True')).toBe('+ Engine running: yes');
});

test('related objects are found by label or field selector', () => {
  const selector = {
    matchLabels: { app: 'web' },
    matchExpressions: [
      { key: 'tier', operator: 'In', values: ['a', 'b'] },
      { key: 'old', operator: 'DoesNotExist' },
    ],
  };
  expect(formatSelector(selector)).toBe('app=web,tier in (a,b),!old');
  const metadata = { name: 'n1' };
  expect(relatedTo('nodes', { metadata })).toEqual([{ kind: 'pods', fieldSelector: 'spec.nodeName=n1', owned: false }]);
  expect(relatedTo('jobs.batch', { metadata, spec: { selector: { matchLabels: { job: 'x' } } } })).toEqual([
    { kind: 'pods', labelSelector: 'job=x', owned: true },
  ]);
  expect(relatedTo('services', { metadata })).toEqual([]);
});

test('quantities are parsed, and bytes are formatted', () => {
  expect(['1500m', '8Gi', '1e3', '250'].map(parseQuantity)).toEqual([1.5, 8 * 2 ** 30, 1000, 250]);
  expect(parseQuantity('much')).toBeNaN();
  expect([0, 900, 1.5 * 2 ** 30, 32 * 2 ** 30].map(formatBytes)).toEqual(['0 B', '900 B', '1.5 GiB', '32 GiB']);
});

test('only cells in status columns are colored', () => {
  const cells = [
    ['Status', 'CrashLoopBackOff'],
    ['Ready', '1/2'],
    ['Ready', '2/2'],
    ['Name', 'Error'],
    ['Status', 'Running'],
  ];
  expect(cells.map(([column, value]) => toneOf(column!, value))).toEqual(['bad', 'busy', 'plain', 'plain', 'good']);
});
