/** Tests the kind-specific logic behind the dashboard's editors and actions. */
import { expect, test } from 'vitest';
import type { KubernetesObject } from '../api/object.ts';
import { fieldsAt } from '../api/schema.ts';
import { type Pod, planDrain, replanDrain } from './drain-plan.ts';
import { earlierChanges } from './earlier-changes.ts';
import { entriesOf, toBase64, withEdits } from './entries.ts';
import { hideSecrets } from './hide-secrets.ts';
import { deploymentOf, objectsOf } from './new-objects.ts';
import { restored } from './restored.ts';
import { revisionsOf } from './revisions.ts';
import { problemOfField, problemOfText, readDocuments } from './yaml.ts';
import { placeAt } from './yaml-place.ts';

const base64 = (text: string) => toBase64(new TextEncoder().encode(text));
const owner = (kind: string) => ({ apiVersion: 'v1', kind, name: 'o', uid: 'o', controller: true });

test('unedited values are kept byte for byte, and edited values keep their line endings', () => {
  const data = { plain: base64('a\r\nb\r\n'), binary: toBase64(Uint8Array.of(0, 255, 13)), odd: 'YQ==' };
  const secret = { metadata: { name: 's' }, data } as KubernetesObject;
  expect(entriesOf(secret, true).map(({ key, text, bytes }) => [key, text, bytes])).toEqual([
    ['binary', undefined, 3],
    ['odd', 'a', 1],
    ['plain', 'a\r\nb\r\n', 6],
  ]);
  const next = withEdits(
    secret,
    true,
    new Map([
      ['plain', { text: 'a\nc\n' }],
      ['odd', undefined],
    ]),
  );
  expect(next).toEqual({ ...secret, data: { plain: base64('a\r\nc\r\n'), binary: data.binary } });
});

test('binary values of a ConfigMap go to binaryData', () => {
  const map = { metadata: { name: 'm' }, data: { a: 'x' } } as KubernetesObject;
  expect(withEdits(map, false, new Map([['b', { bytes: Uint8Array.of(255) }]]))).toEqual({
    ...map,
    binaryData: { b: '/w==' },
  });
});

test('a diff of two Secrets shows which values changed, but not the values', () => {
  const secret = (data: object) => {
    const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify(data) };
    return { metadata: { name: 's', annotations }, data } as KubernetesObject;
  };
  const shown = hideSecrets(secret({ a: 'QQ==', b: 'Qg==' }), secret({ a: 'QUE=', b: 'Qg==' }));
  expect(JSON.stringify(shown)).not.toMatch(/==|QUE/);
  expect(shown[1]).toMatchObject({ data: { a: '(hidden, changed)', b: '(hidden)' } });
});

test('a drain evicts managed and finished pods, skips DaemonSet and static pods, and flags unmanaged pods', () => {
  const pod = (name: string, more: object, rest: object = {}) => ({ metadata: { name, ...more }, ...rest }) as Pod;
  const fates = planDrain([
    pod('web', { ownerReferences: [owner('ReplicaSet')] }),
    pod('agent', { ownerReferences: [owner('DaemonSet')] }),
    pod('static', { annotations: { 'kubernetes.io/config.mirror': 'x' }, ownerReferences: [owner('Node')] }),
    pod('bare', {}),
    pod('done', {}, { status: { phase: 'Succeeded' } }),
  ]);
  expect(fates.map(({ type }) => type)).toEqual(['goes', 'stays', 'stays', 'lost', 'goes']);
});

test("a Deployment's revisions are its own ReplicaSets, without the pod-template-hash label", () => {
  const replicaSet = (revision: string, uid: string) => {
    const labels = { app: 'a', 'pod-template-hash': revision };
    const annotations = { 'deployment.kubernetes.io/revision': revision };
    const metadata = { name: revision, annotations, ownerReferences: [{ ...owner('Deployment'), uid }] };
    return { metadata, spec: { template: { metadata: { labels }, spec: {} } } } as KubernetesObject;
  };
  const kept = [replicaSet('2', 'd'), replicaSet('10', 'd'), replicaSet('11', 'other')];
  const revisions = revisionsOf({ metadata: { name: 'd', uid: 'd' } }, kept);
  expect(revisions.map(({ number }) => number)).toEqual([10, 2]);
  expect(revisions[0]?.template).toEqual({ metadata: { labels: { app: 'a' } }, spec: {} });
});

test('earlier changes exclude versions that only controllers wrote', () => {
  const version = (resourceVersion: string, replicas: number, revision: string, status: object) => {
    const annotations = { 'deployment.kubernetes.io/revision': revision };
    const managedFields = [{ manager: 'kubectl', time: '2026-01-01T00:00:00Z' }];
    const metadata = { name: 'd', resourceVersion, annotations, managedFields };
    return { metadata, spec: { replicas }, status } as unknown as KubernetesObject;
  };
  const versions = [version('4', 2, '2', { a: 1 }), version('3', 2, '1', {}), version('2', 1, '1', {})];
  const changes = earlierChanges(versions);
  expect(changes).toMatchObject([{ from: { spec: { replicas: 1 } }, to: { spec: { replicas: 2 } }, by: 'kubectl' }]);
  expect(changes[0]?.from.metadata).toEqual({ name: 'd', annotations: {} });
});

test("a field error is shown at the field's line, or at its parent if the field is missing", () => {
  const text = 'kind: Pod\nspec:\n  containers:\n  - name: a\n  - name: b\n    image: "x y"\n';
  const [document] = readDocuments(text);
  const lineOf = (field: string) => problemOfField(text, document!, { field }).line;
  expect(lineOf('spec.containers[1].image')).toBe(6);
  expect(lineOf('spec.containers[0].image')).toBe(4);
  expect(lineOf('spec.nodeName')).toBe(2);
  expect(() => readDocuments('a: 1\nb: [')).toThrow();
  try {
    readDocuments('a: 1\nb: {c: 1\n');
  } catch (error) {
    expect(problemOfText(error as Error).line).toBeGreaterThan(1);
  }
});

test('the form yields only a Deployment if no port is given, Lists are flattened, and incomplete objects are rejected', () => {
  const form = { name: 'web', image: 'x', replicas: 1 };
  expect(deploymentOf({ ...form, port: undefined }).map(({ kind }) => kind)).toEqual(['Deployment']);
  const both = deploymentOf({ ...form, port: 80 });
  expect(objectsOf([{ apiVersion: 'v1', kind: 'List', items: both }])).toEqual(both);
  expect(() => objectsOf([{ kind: 'Pod' }])).toThrow('apiVersion');
  expect(() => objectsOf([{ apiVersion: 'v1', kind: 'Pod', metadata: {} }])).toThrow('name');
});

test('the field path at the caret is derived from the indentation', () => {
  const text = `apiVersion: apps/v1
kind: Deployment
spec:
  template:
    spec:
      containers:
      - name: a
        ports:
        - containerPort: 80
        im|
      volumes: []
`;
  const at = (marked: string) => {
    const place = placeAt(marked.replace('|', ''), marked.indexOf('|'));
    return place && `${place.kind} ${place.path.join('.')} ${place.typed} (${[...place.siblings]})`;
  };
  expect(at(text)).toBe('Deployment spec.template.spec.containers.* im (ports,name)');
  expect(at(text.replace('        im|\n', '        - pro|\n'))).toBe(
    'Deployment spec.template.spec.containers.*.ports.* pro ()',
  );
  expect(at(text.replace('        im|', '').replace('volumes: []', 'no|'))).toBe(
    'Deployment spec.template.spec no (containers)',
  );
  expect(at('kind: Pod\n---\nkind: Node\nsp|')).toBe('Node  sp (kind)');
  expect(at('kind: Po|')).toBeUndefined();
});

test("field suggestions come from the server's OpenAPI schema", () => {
  const gvk = { 'x-kubernetes-group-version-kind': [{ group: 'apps', version: 'v1', kind: 'Boat' }] };
  const schemas = {
    Boat: { ...gvk, properties: { spec: { allOf: [{ $ref: '#/components/schemas/Spec' }], description: 'What.' } } },
    Spec: { type: 'object', properties: { masts: { type: 'array', items: { $ref: '#/components/schemas/Mast' } } } },
    Mast: { type: 'object', properties: { height: { type: 'integer', description: 'In metres.' } } },
  };
  expect(fieldsAt(schemas, 'apps/v1', 'Boat', [])).toEqual([{ name: 'spec', type: 'object', description: 'What.' }]);
  const height = { name: 'height', type: 'integer', description: 'In metres.' };
  expect(fieldsAt(schemas, 'apps/v1', 'Boat', ['spec', 'masts', '*'])).toEqual([height]);
  expect(fieldsAt(schemas, 'v1', 'Boat', [])).toEqual([]);
});

test('a deleted object is restored without its server-assigned fields', () => {
  const given = { uid: 'u', resourceVersion: '7', creationTimestamp: 'then', deletionTimestamp: 'now' };
  const deleted = (kind: string, spec: object) =>
    ({ apiVersion: 'v1', kind, metadata: { name: 'a', labels: { app: 'a' }, ...given }, spec, status: {} }) as never;
  const metadata = { name: 'a', labels: { app: 'a' } };
  expect(restored(deleted('Service', { ports: [] }))).toEqual({
    ...{ apiVersion: 'v1', kind: 'Service', metadata, spec: { ports: [] } },
  });
  expect(restored(deleted('Pod', { nodeName: 'n', containers: [] })).spec).toEqual({ containers: [] });
  const template = { metadata: { labels: { app: 'a', 'controller-uid': 'u', 'job-name': 'a' } }, spec: {} };
  const selector = { matchLabels: { 'controller-uid': 'u' } };
  expect(restored(deleted('Job', { selector, template })).spec).toEqual({
    template: { metadata: { labels: { app: 'a' } }, spec: {} },
  });
});

test('a drain includes pods that arrived after the dialog opened, except those without a controller', () => {
  const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: 'rs', controller: true };
  const pod = (name: string, ...ownerReferences: (typeof owner)[]) => ({
    metadata: { name, uid: name, ownerReferences },
  });
  const fates = replanDrain(planDrain([pod('seen')]), [pod('seen'), pod('unseen'), pod('web-1', owner)]);
  expect(fates.map(({ type }) => type)).toEqual(['lost', 'stays', 'goes']);
});
