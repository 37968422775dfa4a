/**
 * `trimast net check`: tests connectivity within the cluster, and prints a matrix. In a local cluster, it probes from
 * each worker and one of its pods to the other workers, their pods, DNS and a Service. `check-machines.ts` handles
 * other clusters.
 */
import type { NetworkView } from '../../network/view.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { findCgroups, processesOfPod } from '../host/cgroups.ts';
import { namespacePath } from '../host/namespaces.ts';
import { requireRights } from '../local-cluster/open-cluster.ts';
import { cgroupName } from '../local-cluster/render-configs.ts';
import { type Cluster, type Member, membersOfKind } from '../local-cluster/topology.ts';
import { judge, type Place, podOn, printMatrix, probeFrom, probesOf } from '../net/matrix.ts';
import { readView } from '../net/read-view.ts';
import { reachCluster } from '../reach/index.ts';

/** @throws CliError exit code 1 when a probe fails */
export async function netCheck(options: ApiOptions): Promise<void> {
  const reached = reachCluster(options);
  if (reached.kind !== 'folder') return (await import('../net/check-machines.ts')).checkMachines(reached);
  const { cluster } = reached;
  requireRights(cluster);
  const workers = membersOfKind(cluster, 'agent').filter(({ namespace, hollowNodes }) => namespace && !hollowNodes);
  if (workers.length === 0)
    throw new CliError('the cluster has no workers with their own network namespace', { exitCode: 2 });
  await withSession(options, async ({ client }) => {
    const view = await readView(client);
    const nodes = workers.map(({ name, address, ports }) => ({ name, address, port: ports.https! }));
    const probes = probesOf(nodes, view, cluster.network.clusterDomain);
    const places = workers.flatMap((worker) => placesOn(worker, cluster, view));
    const rows = await Promise.all(
      places.map(async (place) => ({ name: place.name, results: await probeFrom(place, probes) })),
    );
    const columns = probes.map(({ name }) => name);
    judge(printMatrix('FROM', columns, rows), rows.length * columns.length);
  });
}

/** Returns the probe origins on a worker: the worker itself and, if a running pod is found there, that pod. */
function placesOn(worker: Member, cluster: Cluster, view: NetworkView): Place[] {
  const node = { name: worker.name, netns: namespacePath(worker.namespace!) };
  const uid = podOn(worker.name, view)?.metadata?.uid;
  const cgroups = uid === undefined ? [] : findCgroups(cgroupName(cluster, worker.name).slice(1));
  const pid = cgroups.flatMap((cgroup) => processesOfPod(cgroup, uid!))[0];
  return pid === undefined ? [node] : [node, { name: `pod on ${worker.name}`, netns: `/proc/${pid}/ns/net` }];
}
