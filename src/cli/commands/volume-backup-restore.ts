/** `trimast volume backup restore`. */
import { randomUUID } from 'node:crypto';
import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { formatQuantity, parseQuantity, unitValue } from '../../api/meta/quantity.ts';
import { resources } from '../../api/types.ts';
import { makingFinalizer } from '../../api/volume-binding/facts.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import { type PlannedRestore, planRestores } from '../../backup/volumes/restore-plan.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { parseKey } from '../../client/object-cache.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { confirmRecovery } from '../recovery/confirm.ts';
import { renderTable } from '../render-table.ts';
import { printLine, runTransfers } from '../volume-backups/follow.ts';
import { asCliError, readBackups, readClusterVolumes } from '../volume-backups/read-cluster.ts';

interface RestoreOptions extends ApiOptions {
  readonly all?: boolean;
  readonly allNamespaces?: boolean;
  readonly snapshot?: string;
  readonly as?: string;
  readonly size?: string;
  readonly node?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export async function volumeBackupRestore(claims: readonly string[], options: RestoreOptions): Promise<void> {
  const { snapshot, node, size } = options;
  if ([claims.length > 0, options.all, options.allNamespaces].filter(Boolean).length !== 1)
    throw new CliError('name either claims, a namespace with --all, or the cluster with -A', { exitCode: 2 });
  if ((snapshot ?? options.as ?? size) !== undefined && claims.length !== 1)
    throw new CliError('--snapshot, --as and --size need exactly one claim', { exitCode: 2 });
  if (snapshot !== undefined && !/^[0-9a-f]{8,64}$/.test(snapshot))
    throw new CliError('--snapshot: expected an ID from "trimast volume backup list"', { exitCode: 2 });
  if (size !== undefined && !/^\d+(\.\d+)?(k|[KMGT]i|[MGT])?$/.test(size))
    throw new CliError('--size: expected a quantity such as 20Gi', { exitCode: 2 });
  const leastBytes = unitValue(parseQuantity(size ?? '0'));
  await withSession(options, async ({ client, namespace }) => {
    const stored = await readBackups(client);
    const cluster = await readClusterVolumes(client);
    // After a restore of the state, dead nodes are still Ready for a while.
    const answers = await Promise.all(cluster.nodes.map(({ metadata }) => isReachable(client, metadata!.name!)));
    const nodes = cluster.nodes.filter((_, index) => answers[index]);
    const silent = cluster.nodes.filter((_, index) => !answers[index]).map(({ metadata }) => metadata!.name!);
    if (node !== undefined && !nodes.some(({ metadata }) => metadata?.name === node))
      throw new CliError(`node "${node}" does not exist or does not answer`);
    const as = options.as === undefined || options.as.includes('/') ? options.as : `${namespace}/${options.as}`;
    const request = { namespace: options.allNamespaces ? undefined : namespace, claims, snapshot, as, node };
    const { restores, notes } = planRestores(request, stored, { ...cluster, nodes });
    for (const note of notes) printLine(note);
    if (restores.length === 0) throw new CliError('nothing to restore: see "trimast volume backup list -A"');
    const rows = restores.map((one) => [one.key, one.backup.id.slice(0, 8), takenAt(one), one.node]);
    process.stdout.write(renderTable([['CLAIM', 'BACKUP', 'TAKEN', 'NODE'], ...rows]));
    const lost = silent.filter((name) => restores.some(({ from }) => from === name));
    if (lost.length > 0) printLine(`These nodes have the present volumes and do not answer: ${lost.join(', ')}`);
    if (options.dryRun) return;
    const question = 'Are their machines gone for good? The nodes and their pods are then deleted from the cluster.';
    if (lost.length > 0 && !options.yes && !(await confirmRecovery(question)))
      throw new CliError('nothing was changed');
    for (const name of lost) await orMissing(client.delete(resources.nodes, { name }));
    const specs = [];
    for (const restore of restores) {
      const bytes = Math.max(restore.backup.bytes, leastBytes);
      const { metadata } = await prepareClaim(client, restore, bytes);
      const into = { namespace: metadata!.namespace!, claim: metadata!.name!, node: restore.node };
      specs.push({ ...into, restore: { snapshot: restore.backup.id, bytes } });
    }
    const skipped = await runTransfers(client, specs);
    if (claims.length > 0 && skipped.length > 0)
      throw new CliError(`${skipped.join(', ')}: data is never overwritten. Use --as NAME, or delete the claim first`);
  }).catch(asCliError);
}

const takenAt = ({ backup }: PlannedRestore) => new Date(backup.takenMs).toISOString();

async function isReachable(client: HttpClient, node: string): Promise<boolean> {
  return client.raw(`/api/v1/nodes/${encodeURIComponent(node)}/proxy/healthz/ping`).then(
    () => true,
    // Any other answer is no sign of a dead node.
    (error: { code?: number }) => error.code !== 502 && error.code !== 503 && error.code !== 504,
  );
}

/** The claim names a volume that does not exist yet, so its pods wait and nothing provisions an empty one. */
async function prepareClaim(
  client: HttpClient,
  { key, claim, backup }: PlannedRestore,
  bytes: number,
): Promise<PersistentVolumeClaim> {
  const volumeName = `pvc-${randomUUID()}`;
  if (claim?.spec?.volumeName) return claim;
  if (claim?.metadata?.finalizers?.includes(makingFinalizer))
    throw new CliError(`an empty volume is being created for claim ${key}: use --as NAME, or delete the claim first`);
  if (claim) return client.update(resources.persistentVolumeClaims, { ...claim, spec: { ...claim.spec, volumeName } });
  const { namespace = '', name } = parseKey(key);
  if (!(await orMissing(client.get(resources.namespaces, { name: namespace })))) {
    await client.create(resources.namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
    printLine(`namespace/${namespace} created`);
  }
  const storage = formatQuantity({ nanos: BigInt(bytes) * 1_000_000_000n, format: 'binarySI' });
  return client.create<PersistentVolumeClaim>(resources.persistentVolumeClaims, {
    ...{ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { namespace, name } },
    spec: {
      ...{ volumeName, accessModes: [backup.accessMode], storageClassName: backup.storageClass },
      volumeMode: backup.isBlock ? 'Block' : 'Filesystem',
      resources: { requests: { storage } },
    },
  });
}
