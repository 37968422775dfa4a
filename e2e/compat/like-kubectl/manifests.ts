/** The manifests that both programs are given, by file name. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const image = 'trimast.local/busybox';
const object = (apiVersion: string, kind: string, name: string, rest: object, metadata: object = {}) => ({
  ...{ apiVersion, kind, metadata: { name, ...metadata } },
  ...rest,
});
const list = (...items: object[]) => ({ apiVersion: 'v1', kind: 'List', items });
const configMap = (name: string, metadata: object = {}, data: object = { html: '<a & b>' }) =>
  object('v1', 'ConfigMap', name, { data }, metadata);
const service = (name: string, ports: object[]) =>
  object('v1', 'Service', name, { spec: { selector: { app: name }, ports } });
const lamp = (spec: object) => object('example.com/v1', 'Lamp', 'desk', { spec });

function deployment(name: string, container: object = {}, pod: object = {}, spec: object = {}): object {
  const labels = { app: name };
  const containers = [{ name: 'main', image, command: ['sleep', '9999'], ...container }];
  const template = { metadata: { labels }, spec: { terminationGracePeriodSeconds: 1, containers, ...pod } };
  return object(
    'apps/v1',
    'Deployment',
    name,
    { spec: { replicas: 0, selector: { matchLabels: labels }, template, ...spec } },
    { labels },
  );
}

const says = (name: string) => ({
  name,
  image,
  command: ['sh', '-c', `for i in 1 2 3 4 5; do echo ${name} $i; done; exec sleep 9999`],
});
const privileged = {
  env: [
    { name: 'DEBUG', value: '1' },
    { name: 'A', value: 'a' },
    { name: 'B', value: 'b' },
  ],
  securityContext: { privileged: true },
};

export const separators = {
  ls: 'a\u2028b',
  ps: 'a\n b\u2029 c\n',
  nel: '\u0085a\u0085',
  tab: '\ta\n',
  del: '\x7f\ufeff',
};

const files: Readonly<Record<string, object>> = {
  'web-1.json': deployment('web', privileged, {
    volumes: [{ name: 'v', emptyDir: {} }],
    tolerations: [{ key: 'k', effect: 'NoSchedule' }],
  }),
  'web-2.json': deployment(
    'web',
    { env: [{ name: 'B', value: 'b' }, { name: 'A' }] },
    { volumes: [{ name: 'v', configMap: { name: 'a' } }], tolerations: [{ key: 'k' }] },
    { strategy: { type: 'Recreate' } },
  ),
  'web-3.json': deployment('web'),
  'api.json': deployment('api'),
  'misspelt.json': deployment('misspelt', { securitycontext: { runAsNonRoot: true } }),
  'misspelt-web.json': deployment('web', { securitycontext: { runAsNonRoot: true } }),
  'pod.json': object('v1', 'Pod', 'twice', {
    spec: {
      nodeSelector: { nowhere: 'true' },
      volumes: [{ name: 'v', emptyDir: {} }],
      containers: [{ name: 'c', image, volumeMounts: [{ name: 'v', mountPath: '/v' }] }],
    },
  }),
  'maps.json': list(
    ...['a', 'b', 'c', 'd', 'e', 'f', 'g'].map((name) => configMap(name, { labels: { late: String(name > 'e') } })),
  ),
  'partly-invalid.json': list(
    configMap('before'),
    configMap('Invalid'),
    object('v1', 'Nothing', 'x', {}),
    configMap('after'),
  ),
  'elsewhere.json': configMap('a', { namespace: 'default' }),
  'held-1.json': configMap('held', { finalizers: ['example.com/a', 'example.com/b'] }, { x: '1', y: '2' }),
  'held-2.json': configMap('held', { finalizers: ['example.com/b'] }, { x: null, y: '2' }),
  'service-1.json': service('web', [
    { name: 'a', port: 80 },
    { name: 'b', port: 81 },
  ]),
  'service-2.json': service('web', [{ name: 'b', port: 81, targetPort: 'http' }]),
  'dns-1.json': service('dns', [{ name: 'udp', port: 53, protocol: 'UDP' }]),
  'dns-2.json': service('dns', [
    { name: 'udp', port: 53, protocol: 'UDP' },
    { name: 'tcp', port: 53 },
  ]),
  'lamp-1.json': lamp({ on: true, bulbs: [{ watts: 5, color: 'red' }] }),
  'lamp-2.json': lamp({ bulbs: [{ watts: 5 }] }),
  'job.json': object('batch/v1', 'Job', 'once', {
    spec: {
      template: {
        spec: { restartPolicy: 'Never', nodeSelector: { nowhere: 'true' }, containers: [{ name: 'c', image }] },
      },
    },
  }),
  'tree/one.json': configMap('one'),
  'tree/below/two.json': configMap('two'),
  'separators.json': configMap('separators', {}, separators),
  'talker.json': list(
    deployment('talker', {}, { containers: [says('first'), says('second')] }, { replicas: 2 }),
    service('talker', [{ port: 80 }]),
  ),
  'lamps.json': object('apiextensions.k8s.io/v1', 'CustomResourceDefinition', 'lamps.example.com', {
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'lamps', kind: 'Lamp' },
      versions: [
        {
          ...{ name: 'v1', served: true, storage: true },
          schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
        },
      ],
    },
  }),
};

export function writeManifests(directory: string): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), JSON.stringify(content));
  }
}
