/**
 * Starts Kubernetes on the loopback address: three etcd members, and one API server, controller manager and scheduler.
 * kwok simulates the nodes. All clients are administrators, so API Priority and Fairness limits none of them.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { waitFor } from '../../../e2e/support/cluster.ts';
import type { Node } from '../../../src/api/generated/types/core-v1.ts';
import { resources } from '../../../src/api/types.ts';
import { HttpClient } from '../../../src/client/http-client.ts';
import { loadKubeconfig } from '../../../src/client/kubeconfig.ts';
import type { TlsFiles } from '../../../src/lib/grpc/service.ts';
import { freePort } from '../../../src/lib/testing/free-port.ts';
import { waitForNodes } from '../../node/ready-nodes.ts';
import type { Peers } from '../install-peers.ts';
import { inParallel } from '../loads/in-parallel.ts';
import { startEtcdStore } from './etcd.ts';
import type { RunningCluster } from './types.ts';

/** Raises the client rate limits. By default, a controller may send 20 requests a second and the scheduler 50. */
const liftedLimits = ['--kube-api-qps=5000', '--kube-api-burst=10000'];
const moreWorkers = ['--concurrent-deployment-syncs=32', '--concurrent-replicaset-syncs=32'];
const serviceRange = '--service-cluster-ip-range=10.96.0.0/12';
/** Raises kwok's parallelism. With the default of 4, kwok would be the bottleneck. */
const kwokOptions = { podPlayStageParallelism: 32, nodePlayStageParallelism: 32, nodeLeaseParallelism: 32 };
const kwokStages = ['node/fast', 'node/heartbeat-with-lease', 'pod/fast'];

export async function startKubernetes(peers: Peers, isTuned: boolean, nodes: number): Promise<RunningCluster> {
  // etcd keeps its default timeouts, because short ones cause elections under this load.
  const etcd = await startEtcdStore(peers, false);
  const { pki, tls } = etcd;
  const children = new Map<ChildProcess, string>();
  const run = (program: string, flags: readonly string[]) => {
    const logFile = join(pki.path, `${basename(program)}.log`);
    const log = openSync(logFile, 'a');
    const child = spawn(program, flags, { stdio: ['ignore', log, log], env: { ...process.env, HOME: pki.path } });
    closeSync(log);
    children.set(child, logFile);
    return child.pid!;
  };
  const stop = async () => {
    for (const [child, logFile] of children) {
      if (child.exitCode !== null) console.error(`${logFile} ends:\n${readFileSync(logFile, 'utf8').slice(-2_000)}`);
      else if (child.kill('SIGKILL')) await once(child, 'exit');
    }
    await etcd.stop();
  };
  const port = await freePort('127.0.0.1');
  const kubeconfig = join(pki.path, 'kubeconfig');
  writeFileSync(kubeconfig, JSON.stringify(kubeconfigOf(port, tls)));
  const tokenKeyFile = join(pki.path, 'tokens.key');
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  writeFileSync(tokenKeyFile, privateKey.export({ type: 'pkcs1', format: 'pem' }));
  const access = loadKubeconfig(kubeconfig);
  const client = new HttpClient(access);
  try {
    const apiServer = run(join(peers.kubernetes, 'kube-apiserver'), [
      ...['--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none'],
      ...[`--secure-port=${port}`, `--tls-cert-file=${tls.certFile}`, `--tls-private-key-file=${tls.keyFile}`],
      ...[`--client-ca-file=${tls.caFile}`, '--authorization-mode=Node,RBAC', serviceRange],
      ...[`--etcd-cafile=${tls.caFile}`, `--etcd-certfile=${tls.certFile}`, `--etcd-keyfile=${tls.keyFile}`],
      `--etcd-servers=${etcd.members.map(({ address }) => `https://${address}`)}`,
      '--service-account-issuer=https://kubernetes.default.svc',
      `--service-account-key-file=${tokenKeyFile}`,
      `--service-account-signing-key-file=${tokenKeyFile}`,
    ]);
    await waitFor('kube-apiserver', () => client.transport.send({ method: 'GET', path: '/readyz' }));
    const common = [`--kubeconfig=${kubeconfig}`, '--secure-port=0', '--leader-elect=false'];
    const controllers = run(join(peers.kubernetes, 'kube-controller-manager'), [
      ...[...common, '--allocate-node-cidrs', '--cluster-cidr=10.128.0.0/9', serviceRange],
      ...[`--root-ca-file=${tls.caFile}`, `--service-account-private-key-file=${tokenKeyFile}`],
      ...(isTuned ? [...liftedLimits, ...moreWorkers] : []),
    ]);
    const scheduler = run(join(peers.kubernetes, 'kube-scheduler'), [...common, ...(isTuned ? liftedLimits : [])]);
    await inParallel(nodes, 16, (index) => client.create(resources.nodes, simulatedNode(`hollow-${index}`)));
    const simulator = run(peers.kwok, [`--kubeconfig=${kubeconfig}`, ...kwokFlags(peers, pki.path)]);
    await waitForNodes(client, nodes);
    const account = { namespace: 'default', name: 'default' };
    await waitFor('the default service account', () => client.get(resources.serviceAccounts, account));
    const own = [apiServer, controllers, scheduler];
    const members = etcd.members.map(({ pid }) => pid);
    return { access, controlPlane: [...own, ...members], masters: [[...own, members[0]!]], simulator, stop };
  } catch (error) {
    await stop();
    throw error;
  } finally {
    client.close();
  }
}

function kubeconfigOf(port: number, { caFile, certFile, keyFile }: TlsFiles): object {
  const name = 'peer';
  return {
    ...{ apiVersion: 'v1', kind: 'Config', 'current-context': name },
    clusters: [{ name, cluster: { server: `https://127.0.0.1:${port}`, 'certificate-authority': caFile } }],
    users: [{ name, user: { 'client-certificate': certFile, 'client-key': keyFile } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
  };
}

/** Returns a Node with the same capacity as a Trimast hollow node. */
function simulatedNode(name: string): Node {
  const capacity = { cpu: '32', memory: '256Gi', pods: '110' };
  const metadata = { name, labels: { 'kubernetes.io/hostname': name, 'kubernetes.io/os': 'linux' } };
  return { apiVersion: 'v1', kind: 'Node', metadata, status: { capacity, allocatable: capacity } };
}

function kwokFlags(peers: Peers, directory: string): string[] {
  const configuration = join(directory, 'kwok.json');
  const type = { apiVersion: 'config.kwok.x-k8s.io/v1alpha1', kind: 'KwokConfiguration' };
  writeFileSync(configuration, JSON.stringify({ ...type, options: kwokOptions }));
  const stages = kwokStages.flatMap((stage) =>
    readdirSync(join(peers.kwokStages, stage))
      .filter((file) => file.endsWith('.yaml') && file !== 'kustomization.yaml')
      .map((file) => join(peers.kwokStages, stage, file)),
  );
  return [
    ...['--manage-all-nodes=true', '--node-ip=127.0.0.1', '--cidr=10.128.0.1/9', '--node-lease-duration-seconds=40'],
    ...[configuration, ...stages].map((file) => `--config=${file}`),
  ];
}
