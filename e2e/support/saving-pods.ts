/**
 * Pods for checking that a shutdown grants the grace period. The pod `store` logs each step of its start and stop to
 * `/data/log`.
 */

const container = (name: string, script: string, more: object = {}) => ({
  name,
  image: 'trimast.local/busybox:latest',
  imagePullPolicy: 'IfNotPresent',
  command: ['sh', '-c', script],
  volumeMounts: [{ name: 'data', mountPath: '/data' }],
  ...more,
});
const onTerm = (handler: string, then = ':') => `trap '${handler}; exit 0' TERM; ${then}; sleep infinity & wait`;

/** The expected log of the pod `store` after one graceful stop and the next start. */
export const logAfterRestart = 'started\nhook\nsaved\nsidecar\nstarted\n';

/**
 * Returns a manifest with two pods. `store` needs two seconds to save, and runs as a user other than root. `job` exits
 * with 0 on SIGTERM.
 */
export function savingPods(): string {
  const pod = (name: string, spec: object) => ({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec });
  const claim = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'store' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '32Mi' } } },
  };
  const lifecycle = { preStop: { exec: { command: ['sh', '-c', 'echo hook >>/data/log'] } } };
  const save = onTerm('sleep 2; echo saved >>/data/log; sync /data/log', 'echo started >>/data/log');
  const store = pod('store', {
    securityContext: { runAsUser: 999 },
    initContainers: [container('sidecar', onTerm('echo sidecar >>/data/log'), { restartPolicy: 'Always' })],
    containers: [container('main', save, { lifecycle })],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'store' } }],
  });
  const job = pod('job', {
    restartPolicy: 'Never',
    containers: [container('main', onTerm(':'))],
    volumes: [{ name: 'data', emptyDir: {} }],
  });
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [claim, store, job] });
}
