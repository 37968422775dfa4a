/** `trimast image load FILE`: an OCI or Docker archive, into the containerd of every worker, or of some. */
import { existsSync } from 'node:fs';
import { importImage } from '../../node-agent/images/index.ts';
import { CliError } from '../cli-error.ts';
import { runningProcess } from '../host/pid-file.ts';
import { type DirOption, openCluster, requireRights } from '../local-cluster/open-cluster.ts';
import { membersOfKind } from '../local-cluster/topology.ts';

export async function imageLoad(
  file: string,
  options: DirOption & { name?: string | undefined; nodes?: readonly string[] | undefined },
): Promise<void> {
  const { cluster, paths } = openCluster(options);
  requireRights(cluster);
  if (!existsSync(file)) throw new CliError(`no such file: ${file}`, { exitCode: 2 });
  const all = membersOfKind(cluster, 'containerd');
  const unknown = options.nodes?.filter((name) => !all.some(({ worker }) => worker === name)) ?? [];
  if (unknown.length > 0) throw new CliError(`no worker with containers: ${unknown.join(', ')}`, { exitCode: 2 });
  const containerds = all.filter(({ worker }) => options.nodes?.includes(worker!) ?? true);
  if (containerds.length === 0) throw new CliError('this cluster has no worker with containers: its nodes are hollow');
  const down = containerds.find((member) => !runningProcess(paths.runDir, member.name));
  if (down) throw new CliError(`${down.name} is not running: start it with "trimast start ${down.name}"`);
  const results = await Promise.all(
    containerds.map(async ({ worker }) => ({
      worker,
      names: await importImage(paths.containerdSocket(worker!), file, options.name ? [options.name] : undefined),
    })),
  );
  for (const { worker, names } of results) process.stdout.write(`${worker}: ${names.join(', ')}\n`);
}
