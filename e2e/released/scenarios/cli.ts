/** The commands that run quickly on a cluster of one master and one worker. */
import { join } from 'node:path';
import type { Deployment } from '../../../src/api/generated/types/apps-v1.ts';
import type { Pod } from '../../../src/api/generated/types/core-v1.ts';
import type { Scenario } from '../scenario.ts';
import type { Session } from '../session.ts';

const container = '{name: main, image: trimast.local/busybox, imagePullPolicy: IfNotPresent';
/** Keys a catalog by one field, so that a new entry only adds fields. */
const keyedBy = (field: string, rows: Record<string, string>[]) =>
  Object.fromEntries(rows.map((row) => [row[field], row]));
const shop = (color: string) => `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 0
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [${container}}]}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, labels: {app: web}}, data: {color: ${color}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: held, finalizers: [example.com/hold]}}
`;

async function objects(session: Session): Promise<void> {
  const cli = (command: string, options = {}) => session.cli(`${command} -n ${session.name}`, options);
  const deployment = `/apis/apps/v1/namespaces/${session.name}/deployments/web`;
  await session.createNamespace();
  session.write('shop.yaml', shop('red'));
  await cli('apply -f shop.yaml');
  session.write('shop.yaml', shop('green'));
  await cli('apply -f shop.yaml');
  await session.until<Deployment>(deployment, ({ status }) => status?.observedGeneration);
  await cli('get deployments -o wide');
  await cli('get configmap settings');
  await cli('get configmaps -l app=web -o json');
  await cli('get configmap/settings -o yaml', { varying: [/(?<=resourceVersion: ["']?)\d+/] });
  await cli('get cronjobs');
  await cli('get configmap missing');
  await cli('scale deployment/web --replicas 0');
  if (session.since('21eb6bf')) {
    await cli('get deployments,configmaps -o name');
    await cli('get configmaps -l app=web --show-labels');
    await cli('apply -f shop.yaml --server-side --dry-run=server');
    await cli('delete configmaps -l app=web --dry-run=client');
    await cli('delete configmap held --wait=false');
  } else {
    await cli('get configmap settings -l app=other');
    await cli('delete configmap held');
  }
  await session.send('PATCH', `/api/v1/namespaces/${session.name}/configmaps/held`, { metadata: { finalizers: null } });
  await cli('delete deployment web');
  await cli('delete -f shop.yaml --ignore-not-found');
  if (session.since('21eb6bf')) return;
  session.write(
    'anchor.yaml',
    '{apiVersion: v1, kind: ConfigMap, metadata: {name: extra}, x-data: &a {k: v}, data: *a}',
  );
  await cli('apply -f anchor.yaml');
}

/** A pod of a node that is switched off, which no agent will ever confirm as stopped. */
async function stuck(session: Session): Promise<void> {
  const { name } = session;
  await session.createNamespace();
  await session.send('POST', '/api/v1/nodes', { metadata: { name } });
  const containers = [{ name: 'main', image: 'trimast.local/busybox' }];
  const spec = { nodeName: name, tolerations: [{ operator: 'Exists' }], containers };
  await session.send('POST', `/api/v1/namespaces/${name}/pods`, { metadata: { name: 'db-0' }, spec });
  await session.cli(`delete pod db-0 --grace-period 0${session.since('21eb6bf') ? ' --force' : ''} -n ${name}`);
  await session.rest('GET', `/api/v1/namespaces/${name}/pods/db-0`, { select: ({ kind }) => ({ kind }) });
  await session.send('DELETE', `/api/v1/nodes/${name}`);
}

async function pod(session: Session): Promise<void> {
  const cli = (command: string, options = {}) => session.cli(`${command} -n ${session.name}`, options);
  const namespace = `/api/v1/namespaces/${session.name}`;
  const hasVolumes = session.since('8b724f9');
  await session.createNamespace();
  if (hasVolumes)
    await session.send('POST', `${namespace}/persistentvolumeclaims`, {
      metadata: { name: 'data' },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '16Mi' } } },
    });
  const main = {
    name: 'main',
    image: 'trimast.local/busybox',
    imagePullPolicy: 'IfNotPresent',
    command: ['sh', '-c', 'echo opened; echo serving; exec httpd -f -p 8080'],
    readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1, timeoutSeconds: 30 },
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  const volumes = [
    { name: 'data', ...(hasVolumes ? { persistentVolumeClaim: { claimName: 'data' } } : { emptyDir: {} }) },
  ];
  const metadata = { name: 'web', labels: { app: 'web' } };
  await session.send('POST', `${namespace}/pods`, {
    metadata,
    spec: { containers: [main], volumes, terminationGracePeriodSeconds: 0 },
  });
  const service = await session.send<{ spec: { clusterIP: string } }>('POST', `${namespace}/services`, {
    metadata,
    spec: { selector: metadata.labels, ports: [{ port: 80, targetPort: 8080 }] },
  });
  const { status } = await session.until<Pod>(
    `${namespace}/pods/web`,
    (one) => one.status?.containerStatuses?.[0]?.ready,
  );
  await session.until<{ subsets?: { addresses?: unknown }[] }>(
    `${namespace}/endpoints/web`,
    (one) => one.subsets?.[0]?.addresses,
  );
  session.alias(status!.podIP!, '<pod address>');
  session.alias(service.spec.clusterIP, '<service address>');
  await cli('get pods -o wide');
  await cli('get services');
  await cli('logs pod/web -c main --tail 1');
  await cli('net explain web:80 --from web');
  if (hasVolumes) {
    await cli('logs -l app=web --grep serv');
    await cli('explain web', { varying: [/(?<=^worker-1 +)\d+/, /(?<=(NodeResources\w+|ImageLocality) )\d+/] });
    await cli('explain web -o json', { varying: ['score', /(?<=\.(NodeResources\w+|ImageLocality) = )\d+/] });
    // The usage is missing until the node has measured it, and whenever the node is slow to respond.
    const usage = { varying: [/(?<=^data +16Mi +)\S+/, /\S+ of 16Mi used|16Mi large/] };
    await cli('volume list', usage);
    await cli('volume list -o json', { select: (rows: object[]) => rows.map((row) => ({ ...row, usage: undefined })) });
    await cli('volume explain data', usage);
    await cli('volume explain data -o json', usage);
    await cli('volume snapshot data --name first');
    await cli('volume restore first copy');
  }
}

async function status(session: Session): Promise<void> {
  // On a busy host, every release may warn of the master's disk or clock below the table.
  const arrange = (lines: string[]) => lines.filter((line) => !line.startsWith('master-1: '));
  const table = { until: / leader /, arrange, varying: ['PID', 'TERM', 'REVISION'] };
  await session.cli('status', table);
  if (!session.since('21eb6bf')) await session.cli('status -o wide', table);
  await session.cli('status -o json', {
    until: /"leader": true/,
    varying: ['pid', 'term', 'appliedIndex', 'appliedRevision', 'stateHash', 'password', /(?<=\.ports\.\w+ = )\d+/],
  });
}

async function cluster(session: Session): Promise<void> {
  await session.cli('version', { varying: [/(?<=^Node\.js )v\S+/, /(?<= on linux )\w+/] });
  await session.cli('no-such-command');
  await session.cli('member list', { varying: ['BEHIND'] });
  await session.cli('member list -o json', { varying: ['term', 'behind'] });
  await session.cli('member remove nobody');
  await session.cli('get nodes', { varying: ['VERSION'] });
}

async function security(session: Session): Promise<void> {
  if (!session.since('8b724f9')) return;
  await session.createNamespace();
  await session.send('POST', `/api/v1/namespaces/${session.name}/secrets`, { metadata: { name: 'empty' } });
  await session.cli('--version');
  await session.cli('certs', {
    until: /^(?=.*\nmaster )(?=.*\nnode )(?=.*\nload-balancer )/s,
    varying: ['UNTIL (UTC)', /\d+(?= days)/],
  });
  await session.cli('certs -o json', {
    varying: ['beginsMs', 'endsMs', 'reportedMs', 'nowMs', /([0-9A-F]{2}:){31}[0-9A-F]{2}/],
  });
  const keyId = /(?<=trimast:v1:|^|id = ")[0-9a-f]{8}\b/;
  await session.cli('encryption status', { until: /^secrets /m, varying: ['OBJECTS', keyId] });
  await session.cli('encryption status -o json', { varying: ['objects', keyId, /(?<=: = )\d+/] });
  await session.cli('ui --no-open', { varying: [/(?<=#code=)\S+/] });
  await session.cli(`token list --kubeconfig ${join(session.target.dir, 'kubeconfig')} -o json`);
}

async function backups(session: Session): Promise<void> {
  const figures = [/(?<=revision )\d+/, /\d+(?= (bytes|stored|chunks))/, /(?<=after )[\d.]+/];
  const created = await session.cli('backup create --to backups', {
    mayGrow: true,
    varying: [/(?<=^Backup )\S+/, ...figures],
  });
  const name = /^Backup (\S+)/.exec(created)![1]!;
  session.alias(name, '<backup>');
  await session.cli('backup list --to backups', { varying: ['REVISION', 'BYTES'] });
  await session.cli('backup list --to backups -o json', { varying: ['revision', 'bytes'] });
  await session.cli(`backup verify backups/${name}`, { varying: figures });
}

async function pki(session: Session): Promise<void> {
  await session.cli('pki init');
  await session.cli('pki issue-master master-9 --address 192.0.2.9');
  await session.cli('pki issue-agent worker-9 --address 192.0.2.10');
  await session.cli('pki issue-user ada --group shop --server 192.0.2.9:6443');
}

async function images(session: Session): Promise<void> {
  const archive = join(session.target.dir, 'images/busybox.tar');
  await session.cli(`image load ${archive}`);
  if (!session.since('8b724f9')) return;
  await session.createNamespace();
  // The images are built from this host's programs.
  const built = { varying: ['SIZE', 'sizeBytes', /(?<=sha256:)[0-9a-f]{12}\b/, /[\d.]+(?= MiB)/] };
  await session.cli('image list', { ...built, until: /busybox.*pause/s });
  await session.cli('image list -o json', built);
  await session.cli('image where trimast.local/busybox', built);
  await session.cli(`image push ${archive} ${session.name}/app:1`, built);
  if (!session.since('21eb6bf')) return;
  await session.cli('image check');
  await session.cli(`image prune -n ${session.name} --dry-run`);
}

async function administration(session: Session): Promise<void> {
  if (!session.since('21eb6bf')) return;
  const { name } = session;
  await session.createNamespace();
  await session.cli(`user add ${name} --role view -n ${name} --file user.kubeconfig`);
  await session.cli('user list');
  await session.cli('user list -o json', { varying: ['expiresMs'] });
  await session.cli(`user revoke ${name}`);
  await session.cli('config set backup.keep=9');
  await session.cli('config get backup.keep');
  const pool = /\d+\.\d+\.\d+(?=\.201-|\.250)/;
  await session.cli('config get', { mayGrow: true, varying: [pool] });
  await session.cli('config get -o json', {
    varying: ['revision', pool],
    select: (all) => ({ ...all, settings: keyedBy('key', all.settings) }),
  });
  await session.cli('config unset backup.keep');
  session.write('addon.yaml', `{apiVersion: v1, kind: ConfigMap, metadata: {name: addon, namespace: ${name}}}`);
  await session.cli(`addon enable ${name} -f addon.yaml`, {
    // The states before the last one are printed only if the command sees them.
    arrange: (lines) => lines.filter((line) => !/^[\w<>-]+: /.test(line)),
  });
  const version = /(?<=cert-manager )v[\d.]+/;
  await session.cli('addon list', { mayGrow: true, varying: [version] });
  await session.cli('addon list -o json', { varying: [version], select: (rows) => keyedBy('name', rows) });
  await session.cli(`addon show ${name}`);
  await session.cli(`addon disable ${name}`);
}

export const cli: Scenario = {
  name: 'cli',
  since: 'faf274d',
  stages: [{ status, cluster, security }, { objects, pod, backups, pki, images, administration }, { stuck }],
};
