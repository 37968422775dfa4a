/** A typical k3s application: a chart with PostgreSQL and a file store on `local-path`, and related objects. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { postgresImage, postgresUser } from '../../support/postgres/image.ts';
import { toolsImage } from './tools-image.ts';

export const list = (...items: object[]) => JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
const tools = { name: 'tools', image: toolsImage, imagePullPolicy: 'IfNotPresent', command: ['sleep', 'infinity'] };
const mount = { volumeMounts: [{ name: 'data', mountPath: '/data' }] };
const claim = (storage: string) => ({
  storageClassName: 'local-path',
  accessModes: ['ReadWriteOnce'],
  resources: { requests: { storage } },
});

function workload(kind: string, name: string, pod: object, more: object = {}) {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { terminationGracePeriodSeconds: 1, ...pod } };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template, ...more },
  };
}

const startPostgres = `[ -s /data/db/PG_VERSION ] || initdb -D /data/db -U postgres -A trust --no-locale -E UTF8 || exit 1
exec postgres -D /data/db -c unix_socket_directories=/tmp`;

/** Writes the chart and returns its directory. */
export function writeChart(folder: string): string {
  const postgres = { ...tools, ...mount, name: 'postgres', image: postgresImage, command: ['sh', '-c', startPostgres] };
  const asPostgres = { runAsUser: postgresUser, runAsGroup: postgresUser };
  const ready = {
    readinessProbe: {
      exec: { command: ['psql', '-h127.0.0.1', '-Upostgres', '-cselect'] },
      periodSeconds: 2,
      timeoutSeconds: 10,
    },
  };
  const objects = [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'db' },
      spec: { type: 'NodePort', selector: { app: 'db' }, ports: [{ port: 5432 }] },
    },
    workload(
      'StatefulSet',
      'db',
      {
        terminationGracePeriodSeconds: 5,
        containers: [
          { ...tools, ...ready },
          { ...postgres, securityContext: asPostgres },
        ],
      },
      { serviceName: 'db', volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim('256Mi') }] },
    ),
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'files' }, spec: claim('128Mi') },
    workload(
      'Deployment',
      'files',
      {
        containers: [{ ...tools, ...mount, env: [{ name: 'GREETING', value: '{{ .Values.greeting }}' }] }],
        volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'files' } }],
      },
      { strategy: { type: 'Recreate' } },
    ),
    { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'once' }, spec: jobSpec() },
  ];
  const chart = join(folder, 'chart');
  mkdirSync(join(chart, 'templates'), { recursive: true });
  writeFileSync(join(chart, 'Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 1.0.0\n');
  writeFileSync(join(chart, 'values.yaml'), 'greeting: first\n');
  for (const [index, object] of objects.entries())
    writeFileSync(join(chart, `templates/${index}.yaml`), JSON.stringify(object));
  return chart;
}

function jobSpec() {
  return { template: { spec: { restartPolicy: 'Never', containers: [{ ...tools, command: ['sleep', '0'] }] } } };
}

/**
 * Returns a manifest that imitates k3s's local storage: the `local-path` StorageClass, and a hostPath volume for each
 * of the shop's claims.
 */
export function localPathVolumes(node: string, directory: string): string {
  const volume = (name: string, storage: string) => ({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: `pv-${name}` },
    spec: {
      storageClassName: 'local-path',
      accessModes: ['ReadWriteOnce'],
      capacity: { storage },
      claimRef: { namespace: 'shop', name },
      hostPath: { path: join(directory, name) },
      nodeAffinity: {
        required: {
          nodeSelectorTerms: [
            { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }] },
          ],
        },
      },
    },
  });
  const metadata = { name: 'local-path', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } };
  return list(
    {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata,
      provisioner: 'rancher.io/local-path',
      volumeBindingMode: 'WaitForFirstConsumer',
    },
    volume('data-db-0', '256Mi'),
    volume('files', '128Mi'),
    volume('outgrown', '16Mi'),
    volume('live', '32Mi'),
  );
}

export function definition(plural: string, kind: string, annotations: object = {}): object {
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.example.test`, annotations },
    spec: {
      group: 'example.test',
      scope: 'Namespaced',
      names: { plural, kind },
      versions: [{ name: 'v1', served: true, storage: true, schema, subresources: { status: {} } }],
    },
  };
}

export const live = list(
  { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'live' }, spec: claim('32Mi') },
  {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'live' },
    spec: {
      terminationGracePeriodSeconds: 1,
      containers: [{ ...tools, ...mount, command: ['bash', '-c', 'while sleep 0.05; do echo line >>/data/log; done'] }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'live' } }],
    },
  },
);

/** The webhook matches no object, so it can point at any Service with a ready pod. */
const webhook = {
  name: 'check.example.test',
  admissionReviewVersions: ['v1'],
  sideEffects: 'None',
  clientConfig: { service: { namespace: 'shop', name: 'db', port: 5432 } },
};

export const others = list(
  {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'check' },
    webhooks: [webhook],
  },
  { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'default' }, imagePullSecrets: [{ name: 'registry' }] },
  {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'registry' },
    type: 'kubernetes.io/dockerconfigjson',
    stringData: { '.dockerconfigjson': '{"auths":{}}' },
  },
  { apiVersion: 'example.test/v1', kind: 'Widget', metadata: { name: 'blue' }, spec: { size: 3 } },
  { apiVersion: 'example.test/v1', kind: 'Gadget', metadata: { name: 'old' }, spec: { size: 1 } },
  {
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata: { name: 'yearly' },
    spec: { schedule: '0 0 29 2 *', jobTemplate: { spec: jobSpec() } },
  },
  { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'outgrown' }, spec: claim('16Mi') },
  workload('Deployment', 'outgrown', {
    containers: [{ ...tools, ...mount }],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'outgrown' } }],
  }),
);

/**
 * A script that creates files that are hard to copy correctly: sparse files, links, unusual names, owners and modes.
 */
export const makeFiles = `cd /data; mkdir -p private/empty 'with space'
head -c 40000000 /dev/urandom >random; echo secret >private/key; echo a >$'latin\\xe9\\xff'; echo b >$'new\\nline'; echo c >./-rf
truncate -s 300M sparse; echo middle | dd of=sparse bs=1M seek=200 conv=notrunc status=none
ln private/key hard; ln -s private/key soft; ln -s /nowhere dangling; mkfifo pipe; touch setuid
chown -R 1234:5678 private setuid; chown -h 42:43 soft; chmod 2750 private; chmod 400 private/key; chmod 4755 setuid
touch -d 2001-02-03T04:05:06Z random; chown 7:8 .; chmod 751 .`;

/**
 * A script that prints the files' names, metadata and link counts, and checksums of some of them. It does not rely on
 * the migration's own checksums.
 */
export const describeFiles = `cd /data; export LC_ALL=C
find . | sort | while read -r name; do printf '%q\\n' "$name"; done
find . ! -type d -exec stat -c '%N %F %a %u:%g %h %s %Y' {} + | sort
find . -type d -exec stat -c '%N %a %u:%g %Y' {} + | sort
sha256sum random sparse hard latin* | cut -c1-64`;
