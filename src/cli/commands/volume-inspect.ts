/** `trimast volume list` and `trimast volume explain`. */
import { parseKey } from '../../client/object-cache.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { renderTable } from '../render-table.ts';
import { explainClaim, explainSnapshot } from '../volumes/explain.ts';
import { readFacts, type VolumeFacts } from '../volumes/facts.ts';
import { explainOrphan, findOrphans, orphanRow, orphanTable } from '../volumes/orphans.ts';
import { rowsOf, tableOf } from '../volumes/rows.ts';

export interface ListOptions extends ApiOptions {
  readonly output?: string | undefined;
  readonly allNamespaces?: boolean | undefined;
}

const print = (text: string) => void process.stdout.write(text);

function checkOutput(output: string | undefined): void {
  if (output !== undefined && output !== 'json')
    throw new CliError(`--output ${output}: expected json`, { exitCode: 2 });
}

export async function volumeList(options: ListOptions): Promise<void> {
  checkOutput(options.output);
  await withSession(options, async ({ client, namespace }) => {
    const isAll = options.allNamespaces === true;
    const facts = await readFacts(client, isAll ? undefined : namespace);
    const rows = rowsOf(facts);
    const orphans = findOrphans(facts).filter(({ claim }) => isAll || claim?.namespace === namespace);
    if (options.output) return print(`${JSON.stringify([...rows, ...orphans.map(orphanRow)], undefined, 2)}\n`);
    print(rows.length === 0 ? 'No claims found.\n' : renderTable(tableOf(rows, facts.nowMs, isAll)));
    if (orphans.length === 0) return;
    print(`\n${renderTable(orphanTable(orphans))}`);
    print('These volumes have no PersistentVolume. Use "trimast volume adopt" or "trimast volume delete".\n');
  });
}

export async function volumeExplain(typed: string, options: ApiOptions & { output?: string }): Promise<void> {
  checkOutput(options.output);
  await withSession(options, async ({ client, namespace: usual }) => {
    const { namespace = usual, name } = parseKey(typed);
    let facts = await readFacts(client, namespace);
    // If the name is a volume's, its claim may be in another namespace, whose objects are then read.
    const owner = facts.volumes.find(({ metadata }) => metadata?.name === name)?.spec?.claimRef;
    if (owner && owner.namespace !== namespace) facts = await readFacts(client, owner.namespace);
    const sentences = explain(name, facts);
    if (sentences.length === 0)
      throw new CliError(
        `namespace "${namespace}" has no claim, volume or snapshot "${name}": see "trimast volume list -A"`,
      );
    print(options.output ? `${JSON.stringify({ name, sentences }, undefined, 2)}\n` : `${sentences.join('\n')}\n`);
  });
}

/**
 * Returns the sentences that explain the claim, volume or snapshot, or none if nothing has this name. @throws CliError
 * for a PersistentVolume without a claim
 */
function explain(name: string, facts: VolumeFacts): string[] {
  const volume = facts.volumes.find(({ metadata }) => metadata?.name === name);
  const claim = facts.claims.find(({ metadata }) => metadata?.name === (volume?.spec?.claimRef?.name ?? name));
  if (claim) return explainClaim(claim, facts);
  if (volume) throw new CliError(`volume "${name}" belongs to no existing claim: see "kubectl describe pv ${name}"`);
  const snapshot = facts.snapshots.find(({ metadata }) => metadata?.name === name);
  if (snapshot) return explainSnapshot(snapshot, facts);
  return findOrphans(facts).flatMap((orphan) => (orphan.name === name ? explainOrphan(orphan) : []));
}
