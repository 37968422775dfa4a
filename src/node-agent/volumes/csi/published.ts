/**
 * What drivers have mounted for pods on this node: `pods/UID/volumes/kubernetes.io~csi/NAME/` holds the mount and a record of it. The record is written
 * before the driver is called and removed after the driver has let go, so an agent that begins anew knows what there may be.
 */
import { createHash } from 'node:crypto';
import { mkdir, readdir, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { volumeInUse } from '../../../api/volume-binding/attachment.ts';
import { readKept, writeKept } from '../../../lib/fs/state-file.ts';
import type { KubeletFolder } from '../kubelet-folder.ts';
import { removeTree } from '../remove-tree.ts';

export interface Published {
  readonly podUid: string;
  /** Of the PersistentVolume, or of the pod's volume when it has none. */
  readonly name: string;
  /** What the pod calls it. Absent in records of earlier versions. */
  readonly volume?: string;
  readonly driver: string;
  readonly handle: string;
  readonly isDevice: boolean;
  /** Made for the pod, and gone with it. */
  readonly isEphemeral: boolean;
  /** Its `context` mount option, or empty. Absent without SELinux, and in records of earlier versions. */
  readonly seLinuxLabel?: string;
}

const RECORD = 'vol_data.json';
const KIND = 'kubernetes.io~csi';

export class PublishedVolumes {
  readonly #folder: KubeletFolder;
  #records: Promise<Map<string, Published>> | undefined;
  /** Nothing is mounted of them yet. */
  readonly #expected = new Map<string, Published>();

  constructor(folder: KubeletFolder) {
    this.#folder = folder;
  }

  async ofPod(podUid: string): Promise<Published[]> {
    return [...(await this.#all()).values()].filter((one) => one.podUid === podUid);
  }

  async find(podUid: string, name: string): Promise<Published | undefined> {
    return (await this.#all()).get(keyOf({ podUid, name }));
  }

  async list(): Promise<Published[]> {
    return [...(await this.#all()).values()];
  }

  /** Other uses of the same volume. */
  async others(than: Published): Promise<Published[]> {
    const isOther = (one: Published) => one.driver === than.driver && one.handle === than.handle;
    return [...(await this.#all())].filter(([key, one]) => key !== keyOf(than) && isOther(one)).map(([, one]) => one);
  }

  /** Names of volumes that the node needs, as in the Node's status. */
  async inUse(): Promise<string[]> {
    const needed = [...(await this.#all()).values(), ...this.#expected.values()].filter(
      ({ isEphemeral }) => !isEphemeral,
    );
    return [...new Set(needed.map(({ driver, handle }) => volumeInUse({ driver, volumeHandle: handle })))].sort();
  }

  /** The node needs it, and may not have it yet. */
  expect(one: Published): void {
    this.#expected.set(keyOf(one), one);
  }

  /** Of a pod that has ended. Returns whether there was any. */
  expectNoMore(podUid: string): boolean {
    const ended = [...this.#expected].filter(([, one]) => one.podUid === podUid);
    for (const [key] of ended) this.#expected.delete(key);
    return ended.length > 0;
  }

  /** Backup agents such as Velero's expect a directory for every running pod. */
  async addPod(podUid: string): Promise<void> {
    // Reading the records removes empty directories.
    await this.#all();
    await mkdir(join(this.#folder.pods, podUid, 'volumes'), { recursive: true, mode: 0o750 });
  }

  /** Where kubelet keeps the emptyDir volumes of a pod. */
  emptyDirsOf(podUid: string): string {
    return join(this.#folder.pods, podUid, 'volumes', 'kubernetes.io~empty-dir');
  }

  /** Once its volumes are removed. What others have put there stays. */
  async removePod(podUid: string): Promise<void> {
    const folder = join(this.#folder.pods, podUid);
    for (const empty of [join(folder, 'volumes', KIND), join(folder, 'volumes'), folder])
      await rmdir(empty).catch(() => undefined);
  }

  async add(one: Published): Promise<void> {
    writeKept(join(this.#placeOf(one), RECORD), { ...one, ...kubeletKeys(one) });
    (await this.#all()).set(keyOf(one), one);
    this.#expected.delete(keyOf(one));
  }

  async remove(one: Published): Promise<void> {
    await removeTree(this.#placeOf(one));
    const others = await this.ofPod(one.podUid);
    if (others.length < 2) await this.removePod(one.podUid);
    (await this.#all()).delete(keyOf(one));
  }

  /** What the driver makes. The folder above is there. */
  targetOf(one: Published): string {
    return join(this.#placeOf(one), one.isDevice ? 'device' : 'mount');
  }

  /** Where the driver prepares the volume for all pods; the folder is made. */
  async stagingOf({ driver, handle }: Published): Promise<string> {
    const staging = join(this.stagingRootOf({ driver, handle }), 'globalmount');
    await mkdir(staging, { recursive: true, mode: 0o750 });
    return staging;
  }

  /** @throws Error when something is still mounted there */
  async removeStaging({ driver, handle }: Published): Promise<void> {
    await removeTree(this.stagingRootOf({ driver, handle }));
  }

  stagingRootOf({ driver, handle }: Pick<Published, 'driver' | 'handle'>): string {
    const id = createHash('sha256').update(handle).digest('hex');
    return join(this.#folder.plugins, 'kubernetes.io/csi', driver, id);
  }

  #placeOf({ podUid, name }: Published): string {
    return join(this.#folder.pods, podUid, 'volumes', KIND, name);
  }

  #all(): Promise<Map<string, Published>> {
    this.#records ??= this.#read();
    return this.#records;
  }

  async #read(): Promise<Map<string, Published>> {
    const records = new Map<string, Published>();
    const list = (folder: string) => readdir(folder).catch(() => [] as string[]);
    for (const podUid of await list(this.#folder.pods)) {
      const volumes = join(this.#folder.pods, podUid, 'volumes', KIND);
      for (const name of await list(volumes)) {
        const record = readKept(join(volumes, name, RECORD)) as Published | undefined;
        if (record?.podUid === podUid && record.name === name) records.set(keyOf(record), record);
      }
      // An agent that ended between the last volume of a pod and its folders has left them empty.
      await this.removePod(podUid);
    }
    return records;
  }
}

/** The same under kubelet's names, for programs that read its records. */
function kubeletKeys({ name, driver, handle, isEphemeral }: Published): Record<string, string> {
  const volumeLifecycleMode = isEphemeral ? 'Ephemeral' : 'Persistent';
  return { specVolID: name, driverName: driver, volumeHandle: handle, volumeLifecycleMode };
}

function keyOf({ podUid, name }: Pick<Published, 'podUid' | 'name'>): string {
  return `${podUid}/${name}`;
}
