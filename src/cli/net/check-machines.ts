/**
 * `trimast net check` for a multi-host cluster. Every master probes every node's agent. If this host is a node, it and
 * one of its pods also probe the nodes, a pod on each, and the DNS and `kubernetes` Services.
 */
import { readFileSync } from 'node:fs';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { HttpClient } from '../../client/http-client.ts';
import type { NetworkView } from '../../network/view.ts';
import type { AgentConfig } from '../../node-agent/config.ts';
import { CliError } from '../cli-error.ts';
import { findCgroups, processesOfPod } from '../host/cgroups.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { explainFailure } from '../reach/explain-failure.ts';
import type { MachineCluster, ReachedMaster, RemoteCluster } from '../reach/reached-cluster.ts';
import { type CheckedNode, judge, type Place, podOn, printMatrix, probeFrom, probesOf } from './matrix.ts';
import type { ProbeResult } from './probe.ts';
import { readView } from './read-view.ts';

const timeoutMs = 5_000;

export async function checkMachines(reached: MachineCluster | RemoteCluster): Promise<void> {
  const client = new HttpClient(await reached.api());
  try {
    const view = await readView(client);
    const nodes = [...view.nodes.values()].flatMap(checkedNode);
    if (nodes.length === 0)
      throw new CliError('no node has reported an InternalIP address and an agent port yet', { exitCode: 2 });
    const masters = await reached.masters();
    const columns = await Promise.all(masters.map((master) => fromMaster(master, nodes, reached)));
    const rows = nodes.map(({ name }, index) => ({ name, results: columns.map((results) => results[index]!) }));
    const header = masters.map(({ name }) => `FROM ${name}`);
    let failed = printMatrix('NODE', header, rows);
    let tried = nodes.length * masters.length;
    const worker = ownWorker(view);
    if (worker) {
      const probes = probesOf(nodes, view, worker.clusterDomain);
      const places = placesHere(worker, view);
      const here = await Promise.all(
        places.map(async (place) => ({ name: place.name, results: await probeFrom(place, probes) })),
      );
      process.stdout.write('\n');
      const names = probes.map(({ name }) => name);
      failed += printMatrix('FROM', names, here);
      tried += probes.length * places.length;
    }
    judge(failed, tried);
  } finally {
    client.close();
  }
}

function checkedNode({ metadata, status }: Node): CheckedNode[] {
  const address = status?.addresses?.find(({ type }) => type === 'InternalIP')?.address;
  const port = status?.daemonEndpoints?.kubeletEndpoint?.Port;
  return address === undefined || port === undefined ? [] : [{ name: metadata!.name!, address, port }];
}

/** Probes over the path that logs and exec use: the master dials the node's agent and verifies its certificate. */
async function fromMaster(
  { apiAddress }: ReachedMaster,
  nodes: readonly CheckedNode[],
  { identity }: Pick<RemoteCluster, 'identity'>,
): Promise<ProbeResult[]> {
  const client = new HttpClient({ ...identity, server: `https://${apiAddress}`, namespace: 'default' });
  try {
    return await Promise.all(
      nodes.map(async ({ name }) => {
        const startMs = performance.now();
        try {
          await client.transport.send({ method: 'GET', path: `/api/v1/nodes/${name}/proxy/healthz`, timeoutMs });
          return { name, ms: performance.now() - startMs };
        } catch (error) {
          return { name, problem: explainFailure(error) };
        }
      }),
    );
  } finally {
    client.close();
  }
}

/** Returns undefined if this host is not one of the nodes. */
function ownWorker(view: NetworkView): AgentConfig | undefined {
  const paths = new MachinePaths();
  if (!paths.isWorker) return undefined;
  const config = JSON.parse(readFileSync(paths.agentConfig, 'utf8')) as AgentConfig;
  const node = view.nodes.get(config.nodeName);
  return node?.status?.addresses?.some(({ address }) => address === config.address) ? config : undefined;
}

function placesHere({ nodeName, runtime }: AgentConfig, view: NetworkView): Place[] {
  const uid = podOn(nodeName, view)?.metadata?.uid;
  const parent = runtime.kind === 'containerd' ? runtime.cgroupParent.slice(1) : undefined;
  const cgroups = uid === undefined || parent === undefined ? [] : findCgroups(parent);
  const pid = cgroups.flatMap((cgroup) => processesOfPod(cgroup, uid!))[0];
  const here = { name: nodeName, netns: undefined };
  return pid === undefined ? [here] : [here, { name: `pod on ${nodeName}`, netns: `/proc/${pid}/ns/net` }];
}
