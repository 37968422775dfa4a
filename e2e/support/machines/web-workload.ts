/**
 * A Deployment behind a Service, and a client pod on every node that requests the Service by name and logs each
 * outcome.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { waitFor } from '../cluster.ts';
import type { Machine } from './machine.ts';

export const nodePort = 30_080;

export function webWorkload(replicas: number): string {
  const serve = 'mkdir -p /tmp/www && echo "web@$NODE" >/tmp/www/index.html && exec httpd -f -p 8080 -h /tmp/www';
  const ask = 'while sleep 0.5; do timeout 5 wget -q -O - http://web 2>/dev/null || echo failed; done 2>/dev/null';
  const spread = {
    maxSkew: 1,
    topologyKey: 'kubernetes.io/hostname',
    whenUnsatisfiable: 'DoNotSchedule',
    nodeTaintsPolicy: 'Honor',
    labelSelector: { matchLabels: { app: 'web' } },
  };
  const web = podsOf('web', serve, { topologySpreadConstraints: [spread] });
  const service = { type: 'NodePort', selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080, nodePort }] };
  const items = [
    { apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' }, spec: service },
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec: { replicas, ...web } },
    { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'client' }, spec: podsOf('client', ask) },
  ];
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
}

function podsOf(app: string, script: string, more: object = {}): object {
  const container = {
    name: 'main',
    image: 'trimast.local/busybox:latest',
    imagePullPolicy: 'IfNotPresent',
    command: ['sh', '-c', script],
    env: [{ name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }],
    ...(app === 'web' && { readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 2, timeoutSeconds: 5 } }),
  };
  const spec = { containers: [container], terminationGracePeriodSeconds: 1, ...more };
  return { selector: { matchLabels: { app } }, template: { metadata: { labels: { app } }, spec } };
}

/**
 * Returns the outcomes so far, oldest first: `web@NODE` or `failed`. They are read from the machine's disk, so no API
 * is needed.
 */
export async function clientResults(machine: Machine): Promise<string[]> {
  const { stdout } = await machine.run('sh', '-c', 'cat /var/log/pods/default_client-*/main/*.log');
  return stdout.match(/(web@\S+|failed)$/gm) ?? [];
}

/**
 * Waits until the client on each machine has had at least ten new responses in a row, including one from every machine.
 */
export async function waitUntilServed(machines: readonly Machine[]): Promise<void> {
  const wait = async (machine: Machine) => {
    const before = (await clientResults(machine)).length;
    const isServed = async () => {
      await delay(1_000);
      const results = (await clientResults(machine)).slice(before);
      const streak = results.slice(results.lastIndexOf('failed') + 1);
      if (streak.length >= 10 && machines.every(({ name }) => streak.includes(`web@${name}`))) return true;
      throw new Error(`its last results: ${results.slice(-20).join(' ')}`);
    };
    await waitFor(`the client on ${machine.name} to reach all nodes`, isServed, 120_000);
  };
  await Promise.all(machines.map(wait));
}
