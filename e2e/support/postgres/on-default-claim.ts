/** PostgreSQL as a StatefulSet with a claim of the default class, behind the Service `db`. */
import { postgresImage, postgresUser } from './image.ts';

const data = '/data/db';
const start = `if [ ! -s ${data}/begun ]; then
  initdb -D ${data} -U postgres -A trust --no-locale -E UTF8 --no-sync || exit 1
  echo 'host all all all trust' >>${data}/pg_hba.conf
  echo yes >${data}/begun
  initdb -D ${data} --sync-only || exit 1
fi
exec postgres -D ${data} -c listen_addresses='*' -c unix_socket_directories=/tmp`;

/** Returns a manifest whose pod `db-0` runs on `node`. */
export function postgresOnDefaultClaim(node: string): string {
  const labels = { app: 'db' };
  const pod = {
    nodeSelector: { 'kubernetes.io/hostname': node },
    // After SIGTERM, PostgreSQL waits for its clients to disconnect, so with a connected client it uses the whole grace
    // period.
    terminationGracePeriodSeconds: 15,
    securityContext: { runAsUser: postgresUser, runAsGroup: postgresUser },
    containers: [
      {
        name: 'postgres',
        image: postgresImage,
        imagePullPolicy: 'Never',
        command: ['sh', '-c', start],
        volumeMounts: [{ name: 'data', mountPath: '/data' }],
      },
    ],
  };
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '256Mi' } } };
  const items = [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'db' },
      spec: { selector: labels, ports: [{ port: 5432 }] },
    },
    {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: { name: 'db' },
      spec: {
        serviceName: 'db',
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: pod },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
      },
    },
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'db' }, stringData: { password: 'hush' } },
  ];
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
}
