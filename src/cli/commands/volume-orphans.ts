/**
 * `trimast volume adopt` and `trimast volume delete`, for volumes that are on a node's disk but have no
 * PersistentVolume. Both create API objects and leave the rest to the controllers.
 */
import { randomUUID } from 'node:crypto';
import { resources } from '../../api/types.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { confirmRecovery } from '../recovery/confirm.ts';
import { renderTable } from '../render-table.ts';
import { readFacts } from '../volumes/facts.ts';
import { orphanNamed, orphanTable, planAdoption, planDeletion } from '../volumes/orphans.ts';
import { untilGone } from '../volumes/until-gone.ts';

const deleteTimeoutMs = 60_000;

const print = (text: string) => void process.stdout.write(text);

export async function volumeAdopt(typed: string, claimName: string | undefined, options: ApiOptions): Promise<void> {
  await withSession(options, async ({ client, namespace: usual }) => {
    const facts = await readFacts(client, undefined, false);
    const orphan = orphanNamed(typed, facts);
    const name = claimName ?? orphan.claim?.name;
    if (name === undefined)
      throw new CliError(
        `the former claim of volume "${typed}" is not known: add a claim name after the volume's name`,
        { exitCode: 2 },
      );
    const namespace = options.namespace ?? orphan.claim?.namespace ?? usual;
    const { volume, claim } = planAdoption(orphan, { namespace, name }, facts);
    // The claim is created first: after an interruption, the volume is still an orphan and the command can be repeated.
    if (claim) await client.create(resources.persistentVolumeClaims, claim);
    await client.create(resources.persistentVolumes, volume);
    print(`Claim ${namespace}/${name} has volume ${volume.metadata?.name} on node ${orphan.node}.\n`);
    print('Its reclaim policy is Retain: deleting the claim keeps the data.\n');
  });
}

export async function volumeDelete(typed: string, options: ApiOptions & { yes?: boolean }): Promise<void> {
  await withSession(options, async ({ client }) => {
    let facts = await readFacts(client, undefined, false);
    const orphan = orphanNamed(typed, facts);
    print(renderTable(orphanTable([orphan])));
    if (!options.yes) {
      if (!(await confirmRecovery('Delete this volume and all its data?'))) throw new CliError('nothing was changed');
      // Another client may have adopted the volume while the prompt was open.
      facts = await readFacts(client, undefined, false);
    }
    const volume = await client.create(resources.persistentVolumes, planDeletion(orphan, facts, randomUUID()));
    print(`Waiting for node ${orphan.node} to delete it.\n`);
    if (await untilGone(client, resources.persistentVolumes, volume, deleteTimeoutMs))
      throw new CliError(
        `the volume is not deleted yet, and the deletion continues in the background: see "kubectl describe pv ${volume.metadata?.name}"`,
      );
    print(`Volume ${orphan.name} is deleted.\n`);
  });
}
