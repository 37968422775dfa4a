/**
 * Runs pods on a containerd other than the system's. `TRIMAST_CONTAINERD` names a directory with `containerd` and
 * `containerd-shim-runc-v2`.
 */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster } from '../support/cluster.ts';

const folder = process.env.TRIMAST_CONTAINERD;
/** The default path of containerd's NRI socket. It may already exist, if the machine's own containerd uses NRI. */
const nriSocket = '/run/nri/nri.sock';
const hadNriSocket = existsSync(nriSocket);
const cluster = new Cluster();

beforeAll(async () => {
  if (folder === undefined) return;
  process.env.PATH = `${folder}:${process.env.PATH}`;
  await cluster.up('--masters', '1', '--workers', '1');
});
afterAll(async () => {
  if (folder !== undefined) await cluster.destroy();
});

test.skipIf(folder === undefined)(
  'a pod runs, serves requests, has logs, survives an agent restart and is deleted',
  async () => {
    const printed = execFileSync(join(folder!, 'containerd'), ['--version'], { encoding: 'utf8' });
    const version = printed.trim().split(/\s+/)[2]!.replace(/^v/, '');
    const node = await cluster.json<Node>('get node worker-1');
    expect(node.status!.nodeInfo!.containerRuntimeVersion).toContain(`containerd://${version}`);

    await cluster.kubectl('apply -f -', webPod);
    await cluster.kubectl('wait pod/web --for=condition=Ready --timeout=120s');
    const { status } = await cluster.json<Pod>('get pod web');
    expect(await cluster.kubectl('exec web -- wget -qO- http://127.0.0.1:8080/etc/hostname')).toBe('web\n');
    expect(await cluster.kubectl('logs web')).toBe('begins\n');

    await cluster.must('restart', 'worker-1');
    await cluster.kubectl('wait pod/web --for=condition=Ready --timeout=120s');
    const after = await cluster.json<Pod>('get pod web');
    expect(after.status!.containerStatuses![0]!.containerID).toBe(status!.containerStatuses![0]!.containerID);
    await cluster.kubectl('delete pod web --timeout=60s');
    expect(existsSync(nriSocket)).toBe(hadNriSocket);
  },
);

const webPod = `
apiVersion: v1
kind: Pod
metadata: { name: web }
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: web
      image: trimast.local/busybox
      command: [sh, -c, 'echo begins; exec httpd -f -p 8080 -h /']
      readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 }
`;
