/** `trimast volume move`: moves the local volumes of the named claims, or of all claims on a node, to other nodes. */
import { localVolumes, NoFitError, planMoves } from '../../backup/volumes/placement.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { printLine, runTransfers } from '../volume-backups/follow.ts';
import { asCliError, readClusterVolumes } from '../volume-backups/read-cluster.ts';
import { withSchedulerFit } from '../volumes/scheduler-fit.ts';

export async function volumeMove(
  names: readonly string[],
  options: ApiOptions & { readonly from?: string; readonly to?: string; readonly force?: boolean },
): Promise<void> {
  const { from, to } = options;
  if (names.length > 0 === (from !== undefined))
    throw new CliError('specify either claim names or --from NODE, but not both', { exitCode: 2 });
  await withSession(options, async ({ client, namespace }) => {
    const cluster = await readClusterVolumes(client);
    for (const node of [from, to])
      if (node !== undefined && !cluster.nodes.some(({ metadata }) => metadata?.name === node))
        throw new CliError(`there is no node "${node}"`);
    const onNode = [...localVolumes(cluster)].filter(([, { node }]) => node === from).map(([key]) => key);
    const wanted = from === undefined ? names.map((name) => `${namespace}/${name}`) : onNode;
    if (wanted.length === 0) printLine(`No claim has a local volume on node "${from}".`);
    const planned = options.force ? cluster : await withSchedulerFit(client, cluster);
    // Moves one group of claims at a time, so that only the pods of that group are down.
    for (const group of planMoves(planned, wanted, to))
      await runTransfers(
        client,
        group.claims.map(({ metadata }) => ({
          namespace: metadata!.namespace!,
          claim: metadata!.name!,
          node: group.to,
        })),
      );
  }).catch((error: unknown) => {
    if (error instanceof NoFitError)
      throw new CliError(`${error.message}\nNothing was moved. --force skips this check.`);
    return asCliError(error);
  });
}
