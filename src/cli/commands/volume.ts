/**
 * `trimast volume snapshot|restore`, which create ordinary API objects: a VolumeSnapshot or a claim. Also re-exports
 * `volume list|explain|give-up`.
 */
import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import type { StorageClass } from '../../api/generated/types/storage-v1.ts';
import { defaultStorageClassOf } from '../../api/meta/default-class.ts';
import { compareQuantities, parseQuantity } from '../../api/meta/quantity.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { claimClass } from '../../api/volume-binding/facts.ts';
import {
  snapshotApiVersion,
  snapshotGroup,
  snapshotResources,
  type VolumeSnapshot,
  type VolumeSnapshotContent,
} from '../../api/volume-snapshots/types.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { type ApiOptions, type ApiSession, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { readFacts } from '../volumes/facts.ts';

export { volumeGiveUp } from './volume-give-up.ts';
export { type ListOptions, volumeExplain, volumeList } from './volume-inspect.ts';

const snapshotWaitMs = 120_000;

const print = (text: string) => void process.stdout.write(text);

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
    const why = status?.error?.message ?? 'its driver has not reported it as ready yet';
    throw new CliError(
      `snapshot "${name}" is not ready: ${why}. The cluster keeps trying while the snapshot exists; to remove it, run "kubectl delete vs ${name} -n ${namespace}"`,
    );
  });
}

/**
 * Returns the last seen state of the snapshot once it is ready, has failed or was deleted, or once the watch has ended
 * or timed out.
 */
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
        `claim "${claim.metadata?.name}" already exists: choose another name, or first delete that claim and the pods that use it`,
        { exitCode: 2 },
      );
    }
    print(
      `persistentvolumeclaim/${claim.metadata?.name} will have the data of snapshot "${name}" when a pod uses it\n`,
    );
  });
}

/** Builds the new claim, modeled on the snapshot's source claim if that still exists. */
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
    throw new CliError(`snapshot "${name}" is not ready yet: see "trimast volume explain ${name} -n ${namespace}"`);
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
