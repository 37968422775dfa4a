/**
 * Copies volumes from a helper pod in the source to one in the target, through this process, in three steps.
 *
 * 1. `check` examines the volumes, and refuses the run before any file is written.
 * 2. `copyGroup` examines them again, copies, and compares the copy with a prior snapshot of the source.
 * 3. `release` checks whether a source has changed since, which only `copyLive` tolerates, and releases the claims to
 *    their workloads.
 *
 * Files in the target are deleted only if `decide` has proof that this migration wrote them, or the user's consent.
 */
import type { PersistentVolumeClaim, PodSpec } from '../../api/generated/types/core-v1.ts';
import { parseQuantity, unitValue } from '../../api/meta/quantity.ts';
import type { ApiClient } from '../../client/types.ts';
import { MigrationError, marks } from '../model.ts';
import type { ObjectWriter } from '../object-writer.ts';
import { volumeConflict } from '../plan/locations.ts';
import type { Plan } from '../plan/plan.ts';
import type { VolumeCopy, VolumeGroup } from '../plan/volumes.ts';
import { readArchive } from './archive.ts';
import { isSame, type Snapshot, unreadable } from './claim-mark.ts';
import { Claims, nameOf } from './claims.ts';
import type { HelperPods } from './helper-pods.ts';
import { MountedVolume } from './mounted-volume.ts';
import { withProgress } from './progress.ts';
import { scripts } from './scripts.ts';
import { enlargedMib, formatBytes, type Usage } from './size.ts';
import { decide, explain } from './verdict.ts';

const sameStorage = 'the target volume uses the same storage as';
const giveAnother = 'Delete the claim in the target, and give it a volume of its own, for example with --storage-class';

export interface CopierParts {
  readonly source: Pick<ApiClient, 'list'>;
  readonly target: ApiClient;
  readonly sourceHelpers: HelperPods;
  readonly targetHelpers: HelperPods;
  readonly writer: ObjectWriter;
  readonly copyLive: boolean;
  readonly tell: (text: string) => void;
  readonly warn: (text: string) => void;
  /** Lets the copier compare a claim's new PersistentVolume with the existing volumes of both clusters. */
  readonly clusters?: Pick<Plan, 'source' | 'target'>;
}

interface Reading extends VolumeCopy {
  readonly from: MountedVolume;
  readonly usage: Usage;
}

interface Pair extends Reading {
  readonly to: MountedVolume;
}

interface Examined {
  readonly verdict: 'keep' | 'resume' | 'copy';
  readonly source: Snapshot;
  readonly target: Snapshot;
}

interface Root {
  readonly identity: string;
  readonly extId?: string | undefined;
  /** The name to show in messages. */
  readonly name: string;
}

/** The error for a target volume that must not be written. Its message gives the reason. */
class Refused extends MigrationError {}

export class VolumeCopier {
  /**
   * IDs of the claims whose copy may be out of date, because the source has changed since it was read or could not be
   * verified. Only `copyLive` tolerates that.
   */
  readonly stale: string[] = [];
  readonly #parts: CopierParts;
  readonly #claims: Claims;
  /** The latest snapshots of this run, by claim ID. */
  readonly #sources = new Map<string, Snapshot>();
  readonly #targets = new Map<string, Snapshot>();
  /**
   * The groups that an earlier run has released, whose source is unchanged, and that `--overwrite-volume` does not
   * affect. They are not copied again.
   */
  readonly #current = new Set<VolumeGroup>();

  constructor(parts: CopierParts) {
    this.#parts = parts;
    this.#claims = new Claims(parts.source, parts.target);
  }

  /**
   * Creates the claims and checks them, without writing any files.
   *
   * @throws MigrationError that lists every refused volume
   */
  async check(groups: readonly VolumeGroup[]): Promise<void> {
    const refusals = new Map<VolumeCopy['claim'], string>();
    /** The directories that must not be used as a target, keyed by identity. */
    const taken = new Map<string, Root[]>();
    const roots = new Map<VolumeCopy['claim'], Root>();
    for (const group of groups)
      await this.#reading(group.volumes, [], async (readings) => {
        for (const { claim, from } of readings)
          for (const identity of await from.emptyDirectories())
            taken.set(identity, [{ identity, name: `volume ${nameOf(claim.item)} of the source` }]);
        for (const reading of readings) await this.#createClaim(reading);
        if (await this.#isCurrent(readings)) return void this.#current.add(group);
        for (const { claim } of readings) {
          // Refuse a volume that a pod uses in the target. A claim without a copy record is examined first instead,
          // because its files may be up to date.
          const user = this.#claims.markOf(claim.item).record && (await this.#claims.userOf(claim.item));
          if (user) refusals.set(claim, inUse(user.metadata!.name!, nameOf(claim.item)));
        }
        if (readings.some(({ claim }) => refusals.has(claim))) return;
        await this.#writing(group, readings, async (pair) => {
          try {
            await this.#examine(pair);
            const name = `volume ${nameOf(pair.claim.item)} of the target`;
            roots.set(pair.claim, { identity: await pair.to.identity(), extId: await pair.to.extId(), name });
          } catch (error) {
            if (!(error instanceof Refused)) throw error;
            refusals.set(pair.claim, error.message);
          }
        });
      });
    for (const [claim, root] of roots) {
      const alike = taken.get(root.identity) ?? [];
      // Different ext4 roots can have the same identity: mkfs.ext4 gives each the inode number 2, and a change time in
      // whole seconds. Compare the file system IDs too.
      const other = alike.find(({ extId }) => !extId || !root.extId || extId === root.extId)?.name;
      if (other) refusals.set(claim, (await this.#notOurs(claim, `${sameStorage} ${other}. ${giveAnother}`)).message);
      else taken.set(root.identity, [...alike, root]);
    }
    const lines = [...refusals].map(([{ item }, reason]) => `  volume ${nameOf(item)}: ${reason}`);
    if (lines.length > 0)
      throw new MigrationError(`this run copied no data, because it refused these volumes:\n${lines.join('\n')}`);
  }

  async copyGroup(group: VolumeGroup): Promise<void> {
    if (this.#current.has(group)) return;
    await this.#reading(group.volumes, [], async (readings) => {
      for (const reading of readings) await this.#createClaim(reading);
      await this.#writing(group, readings, (pair) =>
        this.#copy(pair).catch((cause) => {
          throw new MigrationError(`volume ${nameOf(pair.claim.item)} was not copied`, { cause });
        }),
      );
    });
  }

  /** Marks the claims as `done`, so that their workloads may use them. */
  async release(groups: readonly VolumeGroup[]): Promise<void> {
    const volumes = groups.flatMap((group) => group.volumes);
    // Check every source again, because the first volume may have been copied hours ago.
    for (const volume of volumes) {
      const { id, item } = volume.claim;
      const stamp = await this.#inSource(volume, (from) => from.stamp());
      if (stamp !== '' && stamp === this.#claims.markOf(item).record?.source.stamp) continue;
      if (!this.#parts.copyLive)
        throw new MigrationError(
          `volume ${nameOf(item)} has changed in the source since it was copied. Stop whatever writes to it, and migrate again`,
        );
      this.stale.push(id);
    }
    if (!this.#parts.copyLive) for (const { claim } of volumes) await this.#claims.refuseWriters(claim.item);
    for (const { claim } of volumes)
      await this.#claims.mark(claim.item, 'done', this.#claims.markOf(claim.item).record);
  }

  async #inSource<T>({ claim, sourceNode }: VolumeCopy, work: (from: MountedVolume) => Promise<T>): Promise<T> {
    const { sourceHelpers, copyLive } = this.#parts;
    const { namespace = '', name } = claim.item;
    if (!copyLive) await this.#claims.refuseWriters(claim.item);
    return sourceHelpers.with(namespace, [name], { nodeName: sourceNode }, (helper) =>
      work(new MountedVolume(helper, name, copyLive)),
    );
  }

  /**
   * Runs `work` while each volume is mounted in a source helper pod. Each volume has its own helper, because they may
   * be on different nodes.
   */
  async #reading(
    rest: readonly VolumeCopy[],
    open: readonly Reading[],
    work: (all: readonly Reading[]) => Promise<void>,
  ): Promise<void> {
    const [next, ...later] = rest;
    if (!next) return work(open);
    this.#tell(next, 'starting helper pods');
    await this.#inSource(next, async (from) =>
      this.#reading(later, [...open, { ...next, from, usage: await from.usage() }], work),
    );
  }

  async #writing(group: VolumeGroup, readings: readonly Reading[], work: (pair: Pair) => Promise<void>): Promise<void> {
    const users = await Promise.all(readings.map(({ claim }) => this.#claims.userOf(claim.item)));
    // If a pod uses one of the volumes, run the helper on that pod's node, because an attached volume can be mounted
    // only there.
    const node = users.find((pod) => pod?.spec?.nodeName)?.spec?.nodeName;
    const names = readings.map(({ claim }) => claim.item.name);
    await this.#parts.targetHelpers.with(
      group.namespace,
      names,
      placeOn(node ? [node] : group.nodes),
      async (helper) => {
        for (const [index, reading] of readings.entries())
          await work({ ...reading, to: new MountedVolume(helper, names[index]!, users[index] !== undefined) });
      },
    );
  }

  async #createClaim({ claim, usage }: Reading): Promise<void> {
    if (this.#claims.knows(claim.item)) return;
    if (claim.present) return this.#claims.remember(claim.item, await this.#parts.writer.write(claim));
    const object = structuredClone(claim.object);
    const requests = (object as PersistentVolumeClaim).spec!.resources!.requests!;
    const sizeMib = enlargedMib(unitValue(parseQuantity(String(requests.storage))), usage);
    if (sizeMib) {
      const reason = `its ${formatBytes(usage.bytes)} in ${usage.files} files need more than ${requests.storage}`;
      this.#parts.warn(
        `claim ${nameOf(claim.item)} is enlarged to ${sizeMib}Mi, because ${reason}. Raise the size in its chart or manifest too`,
      );
      requests.storage = `${sizeMib}Mi`;
    }
    object.metadata!.annotations![marks.data] = 'copying';
    this.#claims.remember(claim.item, await this.#parts.writer.write({ ...claim, object }));
    if (this.#claims.markOf(claim.item).state === 'done')
      throw new MigrationError(`another client has created ${claim.id} in the target: migrate again`);
  }

  /**
   * Whether all volumes of a group were released earlier, are unchanged in the source, and are not to be overwritten.
   * They are checked together, so that a pod does not get old data in one and new data in another.
   */
  async #isCurrent(readings: readonly Reading[]): Promise<boolean> {
    for (const { claim, from, overwrite } of readings) {
      const { state, record } = this.#claims.markOf(claim.item);
      if (state !== 'done' || !record || overwrite) return false;
      if (!isSame(record.source, await snapshotOf(from, claim.id, this.#sources))) return false;
    }
    for (const reading of readings) this.#tell(reading, 'unchanged in the source, so the target keeps its files');
    return true;
  }

  /**
   * Compares both sides of a volume, and decides whether to keep, resume or copy it.
   *
   * @throws Refused if the volume must not be written
   */
  async #examine(pair: Pair): Promise<Examined> {
    const { claim, from, to, overwrite = false } = pair;
    const { id, item } = claim;
    const mark = this.#claims.markOf(item);
    const { clusters } = this.#parts;
    const conflict = clusters && volumeConflict(item, await this.#claims.volumeOf(item), clusters);
    if (conflict) throw await this.#notOurs(claim, `${conflict}. ${giveAnother}`);
    if ((await from.contains(await to.identity())) || (await to.contains(await from.identity())))
      throw await this.#notOurs(claim, `${sameStorage} the source volume. ${giveAnother}`);

    const isWritten = mark.state === 'copied' || mark.state === 'done';
    const [source, target, isSourceEmpty, isTargetEmpty, authorship] = await Promise.all([
      isWritten ? snapshotOf(from, id, this.#sources) : unreadable,
      isWritten ? snapshotOf(to, id, this.#targets) : to.stamp().then((stamp) => ({ ...unreadable, stamp })),
      from.isEmpty(),
      to.isEmpty(),
      mark.state === 'copying' && to.run(scripts.authorship),
    ]);
    const verdict = decide({
      mark,
      source: { ...source, isEmpty: isSourceEmpty },
      target: { ...target, isEmpty: isTargetEmpty },
      isAccounted: authorship === 'ours',
      sourceUid: item.object.metadata?.uid,
      overwrite,
    });
    if (verdict === 'occupied') throw await this.#notOurs(claim, explain(verdict, nameOf(item)));
    if (verdict !== 'keep' && verdict !== 'resume' && verdict !== 'copy')
      throw new Refused(explain(verdict, nameOf(item)));
    const user = verdict !== 'keep' && (await this.#claims.userOf(item));
    if (user) throw new Refused(inUse(user.metadata!.name!, nameOf(item)));
    return { verdict, source, target };
  }

  /**
   * Sets the volume's reclaim policy to Retain and returns the refusal. The user's next step is to delete the claim,
   * which must not delete files that the migration did not write.
   */
  async #notOurs({ item }: VolumeCopy['claim'], reason: string): Promise<Refused> {
    await this.#claims.retainVolume(item);
    return new Refused(reason);
  }

  async #copy(pair: Pair): Promise<void> {
    const { claim, from, to, usage } = pair;
    const { id, item } = claim;
    const { copyLive, warn } = this.#parts;
    const tell = (text: string) => this.#tell(pair, text);
    const examined = await this.#examine(pair);
    const { state } = this.#claims.markOf(item);
    if (examined.verdict === 'keep') {
      await this.#finish(pair, examined.source, examined.target, state === 'done');
      return tell('copied earlier, and unchanged');
    }
    if (state === 'copied' || state === 'done') tell('has changed in the source or the target since it was copied');
    const before = await snapshotOf(from, id, this.#sources);
    await this.#clear(pair, examined);
    tell(`copying ${formatBytes(usage.bytes)} in ${usage.files} files`);
    await to.run(scripts.unpack, withProgress(readArchive(from.helper, item.name), usage.bytes, tell));
    tell('verifying');
    const copy = await to.snapshot();
    const [theirs, ours] = [before.checksums, copy.checksums];
    const isEqual = ours !== '' && theirs === ours;
    if (!isEqual && !copyLive) {
      const what = theirs.split('\n')[0] === ours.split('\n')[0] ? 'contents' : 'names, owners, modes or times';
      throw new MigrationError(
        `the ${what} of its files differ after the copy. Check whether something outside the cluster writes to the volume`,
      );
    }
    if (!isEqual) warn(`volume ${nameOf(item)} changed while it was copied, so the copy is NOT verified`);
    await this.#finish(pair, isEqual ? before : unreadable, copy, false);
    tell(isEqual ? 'verified' : 'copied');
    if (state === 'done') warn(`volume ${nameOf(item)} was copied again. Start its pods in the target yourself`);
  }

  async #clear({ claim, from, to }: Pair, { verdict, target }: Examined): Promise<void> {
    if (verdict === 'copy') await to.run(scripts.startJournal);
    // Detect shared storage by looking for the journal in the source. This also works on file systems whose inode
    // numbers differ between machines.
    const isShared = await from.hasJournal();
    if (isShared || (await to.stamp()) !== target.stamp) {
      if (verdict === 'copy') await to.run(scripts.removeJournal);
      if (!isShared)
        throw new MigrationError(
          'the target volume changed after it was checked. Stop whatever writes to it, and migrate again',
        );
      throw await this.#notOurs(
        claim,
        `${sameStorage} the source volume, or the source volume is itself an unfinished copy. ${giveAnother}`,
      );
    }
    await this.#claims.mark(claim.item, `copying ${to.helper.name}`, undefined);
    await to.run(scripts.clearOwn);
  }

  /**
   * Records the copy in the claim's annotations, and only then removes the journal. Either one proves that the
   * migration wrote the files.
   */
  async #finish({ claim, to }: Pair, source: Snapshot, target: Snapshot, isDone: boolean): Promise<void> {
    const state = isDone ? 'done' : `copied ${source.stamp || 'unverified'} ${target.stamp}`;
    await this.#claims.mark(claim.item, state, { source, target, sourceUid: claim.item.object.metadata?.uid });
    await to.run(scripts.removeJournal);
  }

  #tell({ claim }: VolumeCopy, text: string): void {
    this.#parts.tell(`volume ${nameOf(claim.item)}: ${text}`);
  }
}

async function snapshotOf(volume: MountedVolume, id: string, latest: Map<string, Snapshot>): Promise<Snapshot> {
  const snapshot = await volume.snapshot(latest.get(id));
  latest.set(id, snapshot);
  return snapshot;
}

function inUse(pod: string, claim: string): string {
  return `the volume may lack the source's current data, but pod ${pod} uses it in the target. To copy the data, stop that pod's workload and migrate again. To keep the target's files, pass --exclude persistentvolumeclaims/${claim}`;
}

function placeOn(nodes: readonly string[]): Partial<PodSpec> {
  const terms = nodes.map((name) => ({ matchFields: [{ key: 'metadata.name', operator: 'In', values: [name] }] }));
  const nodeAffinity = {
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: terms },
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference: terms[0]! }],
  };
  return { affinity: { nodeAffinity } };
}
