/**
 * Copies volumes from a helper pod in the source to one in the target, through this process. A claim's annotation moves
 * from `copying` through `copied` to `done`. Only a claim that is `copying` is ever cleared, and each move requires the
 * value before it, so of two runs at once only the later one can finish.
 */
import type { PersistentVolumeClaim, Pod, PodSpec } from '../../api/generated/types/core-v1.ts';
import { claimNames } from '../../api/meta/pod-claims.ts';
import { parseQuantity, unitValue } from '../../api/meta/quantity.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { annotationOf, type Item, labelOf, MigrationError, marks } from '../model.ts';
import type { ObjectWriter } from '../object-writer.ts';
import type { Copy } from '../plan/plan.ts';
import type { VolumeCopy, VolumeGroup } from '../plan/volumes.ts';
import { writesTo } from '../plan/writers.ts';
import { retrying } from '../retry.ts';
import { readArchive } from './archive.ts';
import type { Helper, HelperPods } from './helper-pods.ts';
import { scripts } from './scripts.ts';
import { enlargedMib, formatBytes, type Usage } from './size.ts';

const progressIntervalMs = 5_000;

export interface CopierParts {
  readonly source: Pick<ApiClient, 'list'>;
  readonly target: ApiClient;
  readonly sourceHelpers: HelperPods;
  readonly targetHelpers: HelperPods;
  readonly writer: ObjectWriter;
  readonly copyLive: boolean;
  readonly tell: (text: string) => void;
  readonly warn: (text: string) => void;
}

interface Reading {
  readonly claim: Copy;
  readonly helper: Helper;
  readonly usage: Usage;
}

const nameOf = ({ namespace, name }: Item) => `${namespace}/${name}`;

export class VolumeCopier {
  readonly #parts: CopierParts;
  /** By ID, the annotation of each claim as this run knows it. */
  readonly #states = new Map<string, string>();

  constructor(parts: CopierParts) {
    this.#parts = parts;
  }

  copyGroup({ namespace, volumes, nodes }: VolumeGroup): Promise<void> {
    return this.#reading(volumes, [], async (readings) => {
      for (const reading of readings) await this.#createClaim(reading);
      const names = readings.map(({ claim }) => claim.item.name);
      await this.#parts.targetHelpers.with(namespace, names, placeOn(nodes), async (to) => {
        for (const reading of readings)
          await this.#copy(reading, to).catch((cause) => {
            throw new MigrationError(`volume ${nameOf(reading.claim.item)} was not copied`, { cause });
          });
      });
    });
  }

  /** Hands the claims over to their workloads. No later run touches their data. */
  async release(groups: readonly VolumeGroup[]): Promise<void> {
    const claims = groups.flatMap(({ volumes }) => volumes.map(({ claim }) => claim.item));
    // The first volume may have been copied hours ago.
    for (const claim of claims) await this.#refuseWriters(claim);
    for (const claim of claims) await this.#mark(claim, 'done');
  }

  /** Runs `work` while each volume has a helper in the source. One each, since they may be on different nodes. */
  async #reading(
    rest: readonly VolumeCopy[],
    open: readonly Reading[],
    work: (all: readonly Reading[]) => Promise<void>,
  ): Promise<void> {
    const [next, ...later] = rest;
    if (!next) return work(open);
    const { claim, sourceNode } = next;
    const { namespace = '', name } = claim.item;
    await this.#refuseWriters(claim.item);
    this.#parts.tell(`volume ${nameOf(claim.item)}: starting helper pods`);
    await this.#parts.sourceHelpers.with(namespace, [name], { nodeName: sourceNode }, async (helper) => {
      const measured = await helper.text(scripts.measure, name);
      const [bytes, files] = /^\d+\n\d+$/.test(measured) ? measured.split('\n').map(Number) : [];
      if (bytes === undefined || !files)
        throw new MigrationError(`cannot measure volume ${nameOf(claim.item)}: "${measured}"`);
      await this.#reading(later, [...open, { claim, helper, usage: { bytes, files } }], work);
    });
  }

  async #createClaim({ claim, usage }: Reading): Promise<void> {
    const object = structuredClone(claim.object);
    const requests = (object as PersistentVolumeClaim).spec!.resources!.requests!;
    const sizeMib = enlargedMib(unitValue(parseQuantity(String(requests.storage))), usage);
    if (sizeMib && !claim.present) {
      const reason = `its ${formatBytes(usage.bytes)} in ${usage.files} files need more than ${requests.storage}`;
      this.#parts.warn(
        `claim ${nameOf(claim.item)} gets ${sizeMib}Mi, because ${reason}. Raise the size in its chart or manifest too`,
      );
      requests.storage = `${sizeMib}Mi`;
    }
    object.metadata!.annotations![marks.data] = 'copying';
    const state = annotationOf(await this.#parts.writer.write({ ...claim, object }), marks.data);
    if (!state || state === 'done')
      throw new MigrationError(`somebody else has created ${claim.id} in the target: migrate again`);
    this.#states.set(claim.id, state);
  }

  async #copy({ claim: { item }, helper: from, usage }: Reading, to: Helper): Promise<void> {
    const { copyLive, warn } = this.#parts;
    const tell = (text: string) => this.#parts.tell(`volume ${nameOf(item)}: ${text}`);
    const stamp = await from.text(scripts.stamp, item.name);
    const [state, sourceStamp, targetStamp] = this.#states.get(item.id)!.split(' ');
    if (state === 'copied') {
      if (stamp === sourceStamp) return tell('copied earlier, and unchanged');
      if ((await to.text(scripts.stamp, item.name)) !== targetStamp)
        throw new MigrationError(
          'it has changed in both clusters. Delete the claim in the target to copy it again, or --exclude it',
        );
      tell('has changed in the source since it was copied');
    }
    await this.#refuseUsers(item);
    await this.#mark(item, `copying ${to.name}`);
    await to.text(scripts.clear, item.name);
    tell(`copying ${formatBytes(usage.bytes)} in ${usage.files} files`);
    await to.text(scripts.unpack, item.name, withProgress(readArchive(from, item.name), usage.bytes, tell));
    tell('verifying');
    const [theirs, ours] = await Promise.all([
      // Files of a live volume may vanish while they are read.
      from.text(scripts.checksums, item.name).catch((error) => (copyLive ? '' : Promise.reject(error))),
      to.text(scripts.checksums, item.name),
    ]);
    const isEqual = /^\w{32}\n\w{32}$/.test(ours) && theirs === ours;
    if (!isEqual && !copyLive) {
      const what = theirs.split('\n')[0] === ours.split('\n')[0] ? 'contents' : 'names, owners, modes or times';
      throw new MigrationError(
        `the ${what} of its files differ after the copy. Does something outside the cluster write to it?`,
      );
    }
    if (!isEqual) warn(`volume ${nameOf(item)} changed while it was copied, so the copy is NOT verified`);
    await this.#mark(item, `copied ${stamp} ${await to.text(scripts.stamp, item.name)}`);
    tell(isEqual ? 'verified' : 'copied');
  }

  async #refuseWriters(claim: Item): Promise<void> {
    if (this.#parts.copyLive) return;
    const writer = (await podsBeside(claim, this.#parts.source)).find((pod) => writesTo(pod, claim.name));
    if (writer)
      throw new MigrationError(
        `pod ${writer.metadata?.name} has started on volume ${nameOf(claim)} in the source. Stop it and migrate again`,
      );
  }

  async #refuseUsers(claim: Item): Promise<void> {
    const pods = await podsBeside(claim, this.#parts.target);
    const user = pods.find((pod) => !labelOf(pod, marks.helper) && claimNames(pod).includes(claim.name));
    if (user)
      throw new MigrationError(`pod ${user.metadata?.name} uses it in the target. Remove that pod and migrate again`);
  }

  async #mark(claim: Item, state: string): Promise<void> {
    const { target } = this.#parts;
    await retrying(async () => {
      const present = await target.get(resources.persistentVolumeClaims, claim);
      if (![state, this.#states.get(claim.id)].includes(annotationOf(present, marks.data)))
        throw new MigrationError(`another run of this command has taken over volume ${nameOf(claim)}`);
      const metadata = { resourceVersion: present.metadata?.resourceVersion, annotations: { [marks.data]: state } };
      await target.patch(resources.persistentVolumeClaims, claim, 'merge', { metadata });
    });
    this.#states.set(claim.id, state);
  }
}

async function podsBeside({ namespace }: Item, client: Pick<ApiClient, 'list'>): Promise<Pod[]> {
  return (await retrying(() => client.list<Pod>(resources.pods, { namespace }))).items;
}

function placeOn(nodes: readonly string[]): Partial<PodSpec> {
  const terms = nodes.map((name) => ({ matchFields: [{ key: 'metadata.name', operator: 'In', values: [name] }] }));
  const nodeAffinity = {
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: terms },
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference: terms[0]! }],
  };
  return { affinity: { nodeAffinity } };
}

async function* withProgress(
  chunks: AsyncIterable<Buffer>,
  totalBytes: number,
  tell: (text: string) => void,
): AsyncIterable<Buffer> {
  let bytes = 0;
  let toldMs = performance.now();
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (performance.now() - toldMs >= progressIntervalMs) {
      toldMs = performance.now();
      tell(`${formatBytes(bytes)} of about ${formatBytes(totalBytes)}`);
    }
    yield chunk;
  }
}
