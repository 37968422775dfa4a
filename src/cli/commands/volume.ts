/** `trimast volume ...`: what a volume's owner asks for. All that it makes are objects that kubectl sees, too. */
import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import type { StorageClass } from '../../api/generated/types/storage-v1.ts';
import { defaultStorageClassOf } from '../../api/meta/default-class.ts';
import { compareQuantities, parseQuantity } from '../../api/meta/quantity.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { claimClass } from '../../api/volume-binding/facts.ts';
import { isAnswering } from '../../api/volume-binding/home.ts';
import {
  snapshotApiVersion,
  snapshotGroup,
  snapshotResources,
  type VolumeSnapshot,
  type VolumeSnapshotContent,
} from '../../api/volume-snapshots/types.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { parseKey } from '../../client/object-cache.ts';
import { type ApiOptions, type ApiSession, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { confirmRecovery } from '../recovery/confirm.ts';
import { renderTable } from '../render-table.ts';
import { explainClaim, explainSnapshot } from '../volumes/explain.ts';
import { readFacts, type VolumeFacts } from '../volumes/facts.ts';
import { giveUp, type Loss, planLoss } from '../volumes/give-up.ts';
import { rowsOf, tableOf } from '../volumes/rows.ts';

const snapshotWaitMs = 120_000;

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
    const facts = await readFacts(client, options.allNamespaces ? undefined : namespace);
    const rows = rowsOf(facts);
    if (options.output) print(`${JSON.stringify(rows, undefined, 2)}\n`);
    else if (rows.length === 0) print('No claims found.\n');
    else print(renderTable(tableOf(rows, facts.nowMs, options.allNamespaces === true)));
  });
}

export async function volumeExplain(typed: string, options: ApiOptions & { output?: string }): Promise<void> {
  checkOutput(options.output);
  await withSession(options, async ({ client, namespace: usual }) => {
    const { namespace = usual, name } = parseKey(typed);
    let facts = await readFacts(client, namespace);
    // A volume may belong to a claim of any namespace.
    const volume = facts.volumes.find(({ metadata }) => metadata?.name === name);
    const owner = volume?.spec?.claimRef;
    if (owner && owner.namespace !== namespace) facts = await readFacts(client, owner.namespace);
    const claim = facts.claims.find(({ metadata }) => metadata?.name === (owner?.name ?? name));
    const snapshot = facts.snapshots.find(({ metadata }) => metadata?.name === name);
    if (volume && !claim)
      throw new CliError(`volume "${name}" belongs to no claim that is there: see "kubectl describe pv ${name}"`);
    if (!claim && !snapshot)
      throw new CliError(
        `namespace "${namespace}" has no claim, volume or snapshot "${name}": see "trimast volume list -A"`,
      );
    const sentences = claim ? explainClaim(claim, facts) : explainSnapshot(snapshot!, facts);
    print(options.output ? `${JSON.stringify({ name, sentences }, undefined, 2)}\n` : `${sentences.join('\n')}\n`);
  });
}

export async function volumeSnapshot(
  claim: string,
  options: ApiOptions & { name?: string; class?: string },
): Promise<void> {
  await withSession(options, async ({ client, namespace }) => {
    await client.get(resources.persistentVolumeClaims, { namespace, name: claim });
    const time = new Date().toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-');
    const made = await client.create<VolumeSnapshot>(snapshotResources.snapshots, {
      apiVersion: snapshotApiVersion,
      kind: 'VolumeSnapshot',
      metadata: { namespace, name: options.name ?? `${claim}-${time}` },
      spec: {
        source: { persistentVolumeClaimName: claim },
        ...(options.class !== undefined && { volumeSnapshotClassName: options.class }),
      },
    });
    const name = made.metadata!.name!;
    const { status } = await untilTaken(client, made);
    if (status?.readyToUse) {
      print(`volumesnapshot/${name} is there: "trimast volume restore ${name} NEW-CLAIM" makes a volume of it\n`);
      return;
    }
    const why = status?.error?.message ?? 'its driver has not said yet that it is there';
    throw new CliError(`snapshot "${name}" goes on being tried; "kubectl delete vs ${name}" ends that: ${why}`);
  });
}

/** As it is once it can be used, has failed, or has taken too long. */
async function untilTaken(client: HttpClient, made: VolumeSnapshot): Promise<VolumeSnapshot> {
  const { namespace, name, resourceVersion } = made.metadata!;
  const signal = AbortSignal.timeout(snapshotWaitMs);
  const selection = { namespace, fieldSelector: `metadata.name=${name}`, resourceVersion, signal };
  let last = made;
  for await (const event of client.watch<VolumeSnapshot>(snapshotResources.snapshots, selection)) {
    if (event.type === 'ERROR') break;
    if (event.type === 'BOOKMARK') continue;
    last = event.object;
    if (event.type === 'DELETED' || last.status?.readyToUse || last.status?.error) break;
  }
  return last;
}

export async function volumeRestore(name: string, claimName: string | undefined, options: ApiOptions): Promise<void> {
  await withSession(options, async (session) => {
    const claim = await restoredClaim(session, name, claimName ?? name);
    try {
      await session.client.create(resources.persistentVolumeClaims, claim);
    } catch (error) {
      if (!isReason(error, 'AlreadyExists')) throw error;
      throw new CliError(
        `there is a claim "${claim.metadata?.name}" already: name another one, or delete it first, with the pods that use it`,
        { exitCode: 2 },
      );
    }
    print(
      `persistentvolumeclaim/${claim.metadata?.name} will have the data of snapshot "${name}" when a pod uses it\n`,
    );
  });
}

/** As the claim of which the snapshot was taken, if that is still there. */
async function restoredClaim(
  { client, namespace }: ApiSession,
  name: string,
  claimName: string,
): Promise<PersistentVolumeClaim> {
  const { spec, status } = await client.get<VolumeSnapshot>(snapshotResources.snapshots, { namespace, name });
  const facts = await readFacts(client, namespace, false);
  const content = facts.contents.find(({ metadata }) => metadata?.name === status?.boundVolumeSnapshotContentName);
  const source = facts.claims.find(({ metadata }) => metadata?.name === spec.source.persistentVolumeClaimName);
  const sizes = [status?.restoreSize, source && String(source.status?.capacity?.storage ?? '0')];
  const [storage] = sizes
    .filter((size) => size !== undefined)
    .sort((a, b) => compareQuantities(parseQuantity(b), parseQuantity(a)));
  if (storage === undefined)
    throw new CliError(`snapshot "${name}" is not there yet: see "trimast volume explain ${name}"`);
  const storageClassName = source ? claimClass(source) : classFor(content, facts.classes);
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { namespace, name: claimName },
    spec: {
      accessModes: source?.spec?.accessModes ?? ['ReadWriteOnce'],
      volumeMode: source?.spec?.volumeMode ?? content?.spec.sourceVolumeMode,
      storageClassName,
      resources: { requests: { storage } },
      dataSource: { apiGroup: snapshotGroup, kind: 'VolumeSnapshot', name },
    },
  };
}

function classFor(content: VolumeSnapshotContent | undefined, classes: readonly StorageClass[]): string | undefined {
  const own = classes.filter(({ provisioner }) => provisioner === content?.spec.driver);
  return defaultStorageClassOf(own) ?? own[0]?.metadata?.name;
}

export async function volumeGiveUp(node: string, options: ApiOptions & { yes?: boolean }): Promise<void> {
  await withSession(options, async ({ client }) => {
    const facts = await readFacts(client, undefined, false);
    const there = facts.nodes.find(({ metadata }) => metadata?.name === node);
    if (there && isAnswering(there))
      throw new CliError(
        `node "${node}" answers, and so do its volumes: stop the machine for good first, or delete single claims`,
      );
    const loss = planLoss(node, facts);
    if (loss.volumes.length + loss.contents.length === 0)
      throw new CliError(`no volume lies on the disk of a node "${node}": see "trimast volume list -A"`);
    print(describeLoss(loss, facts));
    const question = `Is the machine of node "${node}" gone for good, and may all data above be lost?`;
    if (!options.yes && !(await confirmRecovery(question))) throw new CliError('nothing was changed');
    await giveUp(client, loss, (line) => print(`${line}\n`));
    print(there ? `Node "${node}" itself is still listed: "kubectl delete node ${node}" takes it out.\n` : '');
  });
}

function describeLoss({ node, volumes, claims, snapshots, contents }: Loss, facts: VolumeFacts): string {
  const rows = tableOf(rowsOf({ ...facts, claims }), facts.nowMs, true);
  const unclaimed = volumes.filter(({ metadata }) => !claims.some(({ spec }) => spec?.volumeName === metadata?.name));
  const parts = [
    `On the disks of node "${node}" lie:\n`,
    claims.length > 0 ? renderTable(rows) : '',
    ...unclaimed.map(({ metadata }) => `volume ${metadata?.name}, which no claim has\n`),
    ...snapshots.map(({ metadata }) => `snapshot ${metadata?.namespace}/${metadata?.name}\n`),
    contents.length > snapshots.length
      ? `${contents.length - snapshots.length} snapshots that nobody names any more\n`
      : '',
  ];
  return `${parts.join('')}\n`;
}
