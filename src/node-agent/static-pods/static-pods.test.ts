import { describe, expect, it } from 'vitest';
import { testPod } from '../testing/pods.ts';
import { asFromApi, configAnnotations, isStatic } from './annotations.ts';
import { podOfManifest } from './manifest.ts';
import { mirrorOf, planMirrors } from './mirror-plan.ts';

const manifest = (spec = '', name = 'web') => `
apiVersion: v1
kind: Pod
metadata: { name: ${name}, labels: { app: web } }
spec:
  containers: [{ name: main, image: "busybox:1" }]
${spec}`;
const read = (text: string) => podOfManifest(text, '/manifests/web.yaml', 'node-1');

describe('podOfManifest', () => {
  it('appends the node name to the pod name, binds it to the node, and records its source', () => {
    const pod = read(manifest());
    const { name, namespace, uid, annotations } = pod.metadata;
    expect([name, namespace]).toEqual(['web-node-1', 'default']);
    expect(uid).toMatch(/^[0-9a-f]{32}$/);
    expect(annotations).toEqual({ [configAnnotations.source]: 'file', [configAnnotations.hash]: uid });
    expect(pod.spec).toMatchObject({
      nodeName: 'node-1',
      restartPolicy: 'Always',
      tolerations: [{ operator: 'Exists', effect: 'NoExecute' }],
      containers: [{ imagePullPolicy: 'IfNotPresent', terminationMessagePath: '/dev/termination-log' }],
    });
  });

  it('derives the UID from the content, the node and the file name', () => {
    const uids = [
      read(manifest()),
      read(manifest('  hostNetwork: true')),
      podOfManifest(manifest(), '/manifests/web.yaml', 'node-2'),
      podOfManifest(manifest(), '/manifests/other.yaml', 'node-1'),
    ].map(({ metadata }) => metadata.uid);
    expect(new Set(uids).size).toBe(4);
    expect(read(`# a comment\n${manifest()}`).metadata.uid).toBe(uids[0]);
  });

  it.each([
    ['no pod', 'apiVersion: v1\nkind: ConfigMap', 'not a pod manifest'],
    ['no YAML', 'a: [', 'yaml:'],
    ['a wrong type', manifest('  hostNetwork: 3'), 'cannot unmarshal number'],
    ['an invalid pod', manifest('  restartPolicy: Sometimes'), 'spec.restartPolicy'],
    ['a bad name', manifest('', 'Web_1'), 'Web_1-node-1'],
    ['a service account', manifest('  serviceAccountName: builder'), 'static pods may not reference serviceaccounts'],
    [
      'a claim',
      manifest('  volumes: [{ name: v, persistentVolumeClaim: { claimName: c } }]'),
      'persistentvolumeclaims',
    ],
    ['a Secret', manifest('  volumes: [{ name: v, secret: { secretName: s } }]'), 'secrets (via secret volumes)'],
    ['a pull secret', manifest('  imagePullSecrets: [{ name: s }]'), 'may not reference secrets'],
  ])('refuses %s', (_, text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});

describe('planMirrors', () => {
  const pod = read(manifest());
  const inApi = (more = {}) => {
    const mirror = mirrorOf(pod);
    return { ...mirror, metadata: { ...mirror.metadata, uid: 'api-1', ...more } };
  };

  it('creates a missing mirror', () => {
    const [mirror] = planMirrors([pod], []).create;
    expect(mirror?.metadata.annotations?.[configAnnotations.mirror]).toBe(pod.metadata.uid);
    expect(mirror?.metadata.labels).toEqual({ app: 'web' });
  });

  it('keeps a current mirror, and removes one that is being deleted, outdated or without a static pod', () => {
    expect(planMirrors([pod], [inApi()])).toEqual({ create: [], remove: [] });
    const deleted = inApi({ deletionTimestamp: '2026-01-01T00:00:00Z' });
    expect(planMirrors([pod], [deleted])).toEqual({ create: [], remove: [deleted] });
    const outdated = inApi({ annotations: { [configAnnotations.mirror]: 'before' } });
    expect(planMirrors([pod], [outdated])).toEqual({ create: [], remove: [outdated] });
    expect(planMirrors([], [inApi()]).remove).toHaveLength(1);
  });
});

it('a pod from the API is not treated as static, even if its source annotation says "file"', () => {
  const posing = testPod({}, { annotations: { [configAnnotations.source]: 'file', other: 'a' } });
  expect(isStatic(asFromApi(posing))).toBe(false);
  expect(asFromApi(posing).metadata.annotations).toMatchObject({ other: 'a' });
  const plain = testPod();
  expect(asFromApi(plain)).toBe(plain);
});
