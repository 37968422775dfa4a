/** `trimast image load FILE`: imports an OCI or Docker archive into the containerd of the nodes on this host. */
import { existsSync, readFileSync } from 'node:fs';
import type { AgentConfig } from '../../node-agent/config.ts';
import { importImage } from '../../node-agent/images/index.ts';
import { CliError } from '../cli-error.ts';
import { runningProcess } from '../host/pid-file.ts';
import { acceptsConnections } from '../host/unix-socket.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { clusterPaths, type DirOption, requireRights } from '../local-cluster/open-cluster.ts';
import { membersOfKind } from '../local-cluster/topology.ts';
import { reachCluster } from '../reach/index.ts';

export interface LoadOptions extends DirOption {
  readonly name?: string | undefined;
  readonly nodes?: readonly string[] | undefined;
}

interface Target {
  readonly node: string;
  readonly socket: string;
}

export async function imageLoad(file: string, options: LoadOptions): Promise<void> {
  const pushAdvice = `To make the image available to every node: trimast image push ${file}`;
  const machine = new MachinePaths();
  const namesLocalCluster = options.dir ?? (process.env.TRIMAST_DIR || existsSync(clusterPaths(options).clusterFile));
  const isMachine = !namesLocalCluster && machine.isWorker;
  const targets = isMachine ? [await machineNode(machine, options, pushAdvice)] : localNodes(options, pushAdvice);
  if (!existsSync(file)) throw new CliError(`no such file: ${file}`, { exitCode: 2 });
  const results = await Promise.all(
    targets.map(({ node, socket }) =>
      importImage(socket, file, options.name ? [options.name] : undefined, () =>
        process.stderr.write(`${node}: waiting until the agent has checked its images after a power cut\n`),
      ),
    ),
  );
  for (const [index, names] of results.entries())
    process.stdout.write(`${targets[index]!.node}: ${names.join(', ')}\n`);
  if (isMachine) process.stderr.write(`The image was loaded on this node only. ${pushAdvice}\n`);
}

async function machineNode(paths: MachinePaths, { nodes = [] }: LoadOptions, pushAdvice: string): Promise<Target> {
  const { nodeName } = JSON.parse(readFileSync(paths.agentConfig, 'utf8')) as AgentConfig;
  const others = nodes.filter((name) => name !== nodeName);
  if (others.length > 0)
    throw new CliError(`this machine is node ${nodeName}, not ${others.join(', ')}. ${pushAdvice}`, { exitCode: 2 });
  if (!(await acceptsConnections(paths.containerdSocket)))
    throw new CliError(
      `containerd is not listening at ${paths.containerdSocket}: run "systemctl start trimast-containerd" or, without systemd, "trimast run"`,
    );
  return { node: nodeName, socket: paths.containerdSocket };
}

function localNodes(options: LoadOptions, pushAdvice: string): Target[] {
  const reached = reachCluster(options);
  if (reached.kind !== 'folder')
    throw new CliError(`this machine is not a worker, so it has no containerd to load the image into. ${pushAdvice}`, {
      exitCode: 2,
    });
  const { cluster, paths } = reached;
  requireRights(cluster);
  const all = membersOfKind(cluster, 'containerd');
  const unknown = options.nodes?.filter((name) => !all.some(({ worker }) => worker === name)) ?? [];
  if (unknown.length > 0)
    throw new CliError(`these names are not workers that run containers: ${unknown.join(', ')}`, { exitCode: 2 });
  const containerds = all.filter(({ worker }) => options.nodes?.includes(worker!) ?? true);
  if (containerds.length === 0)
    throw new CliError('this cluster has no worker that runs containers, and hollow nodes store no images');
  const down = containerds.find((member) => !runningProcess(paths.runDir, member.name));
  if (down) throw new CliError(`${down.name} is not running: start it with "trimast start ${down.name}"`);
  return containerds.map(({ worker }) => ({ node: worker!, socket: paths.containerdSocket(worker!) }));
}
