/** The objects that the guest's test runs. Each app has one pod, and a Service of the same name that serves /data. */

export const memoryLimitBytes = 64 * 2 ** 20;
export const profileName = 'trimast-e2e';
export const forbiddenFile = '/tmp/forbidden';
/** An AppArmor profile that denies only writing to `forbiddenFile`. */
export const profile = `profile ${profileName} flags=(attach_disconnected) {
  capability, file, network, signal, unix,
  deny ${forbiddenFile} w,
}
`;

/**
 * Returns three apps as a List. `store` has a local volume, a memory limit and the profile, and `client` has the
 * defaults. Both run on the node `guest`, and `remote` runs on `peer`.
 */
export function workload(guest: string, peer: string): object {
  const store = {
    resources: { limits: { memory: String(memoryLimitBytes) } },
    securityContext: { appArmorProfile: { type: 'Localhost', localhostProfile: profileName } },
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  const claim = {
    metadata: { name: 'data' },
    spec: { accessModes: ['ReadWriteOnce'], storageClassName: 'local', resources: { requests: { storage: '64Mi' } } },
  };
  const items = [...app('store', guest, store, [claim]), ...app('client', guest), ...app('remote', peer)];
  return { apiVersion: 'v1', kind: 'List', items };
}

function app(name: string, node: string, container: object = {}, volumeClaimTemplates: object[] = []): object[] {
  const labels = { app: name };
  const command = ['sh', '-c', 'mkdir -p /data && exec httpd -f -p 8080 -h /data'];
  const pod = {
    nodeSelector: { 'kubernetes.io/hostname': node },
    terminationGracePeriodSeconds: 1,
    containers: [{ name: 'main', image: 'trimast.local/busybox', command, ...container }],
  };
  const set = {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: pod },
    volumeClaimTemplates,
  };
  const service = { selector: labels, ports: [{ port: 80, targetPort: 8080 }] };
  return [
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name }, spec: set },
    { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec: service },
  ];
}
