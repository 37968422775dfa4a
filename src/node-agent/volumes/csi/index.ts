/**
 * The CSI volumes on this node. Drivers register ({@link Registrations}), are reported to the cluster
 * ({@link NodeReport}), and mount their volumes for pods ({@link Mounting}). See docs/use/external-storage.md for
 * usage.
 */
import { createHash } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import type { Volume } from '../../../api/generated/types/core-v1.ts';
import type { CSIDriver } from '../../../api/generated/types/storage-v1.ts';
import { unitValue } from '../../../api/meta/quantity.ts';
import { volumeSize } from '../../../api/volume-binding/facts.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { WantedPod } from '../../pod/types.ts';
import type { KubeletFolder } from '../kubelet-folder.ts';
import type { Mounter } from '../mounts.ts';
import { giveToGroup, groupOfVolume } from '../owner-group.ts';
import type { SeLinux } from '../selinux/host.ts';
import { contextOptions, mountLabel } from '../selinux/labels.ts';
import { isShown } from '../shown.ts';
import type { PersistentSource, ShowRequest } from '../sources/persistent.ts';
import type { VolumeSource } from '../sources/source.ts';
import type { Texts } from '../volume-secret.ts';
import type { VolumeState } from '../volume-state.ts';
import { type ClusterAccess, ClusterFacts } from './cluster-facts.ts';
import { type Driver, NodeCapability } from './driver.ts';
import { askState, tellsHealth } from './driver-state.ts';
import { capabilityOf, changesGroup, podFacts, useOf, type VolumeUse } from './facts.ts';
import { Mounting, type MountLease, type PublishRequest } from './mounting.ts';
import { NodeReport } from './node-report.ts';
import { type Published, PublishedVolumes } from './published.ts';
import { Registrations } from './registrations.ts';
import { Republishing } from './republishing.ts';
import { VolumeLimits } from './volume-limits.ts';

/**
 * How long to wait for a master to confirm that a volume is in use. After this, the pod gets an event with the cause,
 * and the mount is retried.
 */
const NOTICE_TIMEOUT_MS = 10_000;
/**
 * The pod gets an event if a mount is still unfinished after this long, because a driver call may take two minutes to
 * time out.
 */
const SLOW_MS = 15_000;

export interface CsiOptions {
  readonly nodeName: string;
  readonly folder: KubeletFolder;
  readonly mounter: Mounter;
  /** Resolves once the node agent has started. */
  readonly cluster: () => Promise<ClusterAccess>;
  /** Called with the node's `volumesInUse` whenever it may have changed. Resolves once a master has stored it. */
  readonly onVolumesInUse: (names: readonly string[]) => Promise<void>;
  /** Called when the pod's volumes need a refresh. */
  readonly onDue?: (podUid: string) => void;
  /**
   * Records a warning on the pod, such as for a slow mount or an unhealthy volume. A health warning is repeated at each
   * check while the problem lasts.
   */
  readonly onProblem?: (podUid: string, reason: string, message: string) => void;
  /** Absent if SELinux is disabled. */
  readonly seLinux?: SeLinux | undefined;
  readonly lease?: MountLease | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The interval of volume health checks, the same as in kubelet. */
const HEALTH_INTERVAL_MS = 60_000;

interface Request {
  readonly pod: WantedPod;
  readonly volume: Published;
  readonly use: VolumeUse;
  readonly about: CSIDriver | undefined;
  readonly attachment: Texts;
  readonly attributes: Texts;
  readonly stageSecrets: Texts;
  readonly publishSecrets: Texts;
  /** The volume's mount point in the pod's directory. */
  readonly place: string;
}

export class CsiVolumes {
  readonly persistent: PersistentSource;
  readonly inline: VolumeSource;
  readonly #options: CsiOptions;
  readonly #registrations: Registrations;
  readonly #report: NodeReport;
  readonly #facts: ClusterFacts;
  readonly #limits: VolumeLimits;
  readonly #published: PublishedVolumes;
  readonly #mounting: Mounting;
  readonly #republishing: Republishing;
  #cancelHealth: () => void = () => undefined;

  constructor(options: CsiOptions) {
    const { folder, mounter, cluster, nodeName, clock, logger } = options;
    this.#options = options;
    this.#registrations = new Registrations({ folder, clock, logger, onChange: () => this.#driversChanged() });
    this.#report = new NodeReport({
      nodeName,
      api: async () => (await cluster()).api,
      drivers: () => this.#registrations.drivers(),
      clock,
      logger,
    });
    this.#facts = new ClusterFacts(options);
    this.#limits = new VolumeLimits({
      about: (name) => this.#facts.driver(name),
      onChange: () => this.#report.changed(),
      clock,
      logger,
    });
    this.#published = new PublishedVolumes(folder);
    this.#mounting = new Mounting(this.#published, mounter, () => void this.#reportInUse(), options.lease);
    this.#republishing = new Republishing(clock, (podUid) => options.onDue?.(podUid));
    this.persistent = this.#persistentSource();
    this.inline = this.#inlineSource();
  }

  /** @throws Error when the plugin directory cannot be used */
  async start(): Promise<void> {
    await this.#options.folder.open();
    await this.#registrations.start();
    this.#report.changed();
    this.#watchHealth();
  }

  stop(): void {
    this.#cancelHealth();
    this.#republishing.stop();
    this.#registrations.stop();
    this.#report.stop();
    this.#limits.follow([]);
  }

  #driversChanged(): void {
    this.#report.changed();
    this.#limits.follow(this.#registrations.drivers());
  }

  /** @throws Error when the driver is not registered */
  driver(name: string): Driver {
    const driver = this.#registrations.drivers().find((one) => one.name === name);
    if (!driver) throw new Error(`driver name ${name} not found in the list of registered CSI drivers`);
    return driver;
  }

  /**
   * Creates the pod's directory in the kubelet directory. It is removed, if empty, when the pod's volumes are released.
   */
  addPod(podUid: string): Promise<void> {
    return this.#published.addPod(podUid);
  }

  emptyDirsOf(podUid: string): string {
    return this.#published.emptyDirsOf(podUid);
  }

  /** Returns the CSI volumes for the node's `status.volumesInUse`. */
  volumesInUse(): Promise<readonly string[]> {
    return this.#published.inUse();
  }

  /**
   * Returns the usage and health of a volume, by its name in the pod. Undefined if it is not a published CSI volume.
   * @throws Error from the driver
   */
  async state(podUid: string, volume: string): Promise<VolumeState | undefined> {
    const found = (await this.#published.ofPod(podUid)).find((one) => one.volume === volume);
    return found && this.#stateOf(found);
  }

  async #stateOf(volume: Published): Promise<VolumeState> {
    const driver = this.driver(volume.driver);
    const isStaged = !volume.isEphemeral && driver.capabilities.has(NodeCapability.STAGE_UNSTAGE_VOLUME);
    return askState(driver, {
      id: volume.handle,
      path: driver.pathFor(this.#published.targetOf(volume)),
      stagingPath: isStaged ? driver.pathFor(await this.#published.stagingOf(volume)) : '',
    });
  }

  #watchHealth(): void {
    this.#cancelHealth = this.#options.clock.setTimer(HEALTH_INTERVAL_MS, () => {
      void this.#checkHealth();
      this.#watchHealth();
    });
  }

  /**
   * Records a warning on each pod that has an unhealthy volume. Driver errors are ignored here, because the operations
   * that need the driver report them.
   */
  async #checkHealth(): Promise<void> {
    const telling = new Set(
      this.#registrations
        .drivers()
        .filter(tellsHealth)
        .map(({ name }) => name),
    );
    if (telling.size === 0) return;
    for (const volume of await this.#published.list()) {
      if (!telling.has(volume.driver)) continue;
      const problem = await this.#stateOf(volume).then(
        (state) => state.problem,
        () => undefined,
      );
      if (!problem) continue;
      const message = `Volume ${volume.volume ?? volume.name}: ${problem}`;
      this.#options.onProblem?.(volume.podUid, 'VolumeConditionAbnormal', message);
    }
  }

  async #reportInUse(): Promise<void> {
    await this.#options.onVolumesInUse(await this.#published.inUse());
  }

  /**
   * Reports the volume as in use, and waits for a master to confirm. Call it before reading the VolumeAttachment:
   * detaching checks `volumesInUse` first, so a volume that is attached after this stays attached, even if the pod is
   * deleted from the API.
   *
   * @throws Error when no master confirms the report
   */
  async #announce(volume: Published): Promise<void> {
    this.#published.expect(volume);
    await new Promise<void>((resolve, reject) => {
      const problem = new Error(
        `no master has confirmed yet that volume "${volume.name}" is in the node's status.volumesInUse`,
      );
      const cancel = this.#options.clock.setTimer(NOTICE_TIMEOUT_MS, () => reject(problem));
      this.#reportInUse().then(resolve, reject).finally(cancel);
    });
  }

  #persistentSource(): PersistentSource {
    return {
      handles: ({ csi }) => csi !== undefined,
      show: async (request) => this.#show(await this.#ofPersistent(request, true)),
      refresh: (request) => {
        const { driver } = request.spec.csi!;
        void this.#refresh(request.pod, request.name, driver, () => this.#ofPersistent(request, false));
      },
      grow: async ({ name, spec, pod, claim }) => {
        const volume = await this.#published.find(pod.metadata.uid, name);
        if (!volume) return;
        const driver = this.driver(volume.driver);
        const size = volumeSize({ spec });
        const hasGrown = await this.#mounting.grow({
          volume,
          driver,
          capability: capabilityOf(useOf(spec, pod, false), driver.capabilities),
          bytes: unitValue(size),
          secrets: await this.#facts.secret(spec.csi?.nodeExpandSecretRef),
        });
        // Leaves the claim unchanged if the driver cannot expand a volume that is in use. The claim then keeps saying
        // that a pod restart is needed, and this pod runs with the old size.
        if (hasGrown) await this.#facts.hasGrown(claim, size);
      },
      release: (podUid) => this.#release(podUid),
    };
  }

  /**
   * Collects what is needed to publish a PersistentVolume. `isNew` means that the volume is not published to the pod
   * yet.
   */
  async #ofPersistent(request: ShowRequest, isNew: boolean): Promise<Request> {
    const { name, spec, pod, place, isDevice, isReadOnly } = request;
    const csi = spec.csi!;
    const about = await this.#facts.driver(csi.driver);
    const isAttached = about?.spec.attachRequired !== false;
    const volume = await this.#withLabel(pod, about, {
      podUid: pod.metadata.uid,
      name,
      volume: basename(place),
      driver: csi.driver,
      handle: csi.volumeHandle,
      isDevice,
      isEphemeral: false,
    });
    if (isAttached && isNew) await this.#announce(volume);
    const [attachment, stageSecrets, publishSecrets] = await Promise.all([
      isAttached ? this.#facts.attachment(name, csi) : {},
      this.#facts.secret(csi.nodeStageSecretRef),
      this.#facts.secret(csi.nodePublishSecretRef),
    ]);
    return {
      pod,
      volume,
      about,
      attachment,
      use: useOf(spec, pod, isReadOnly),
      attributes: csi.volumeAttributes ?? {},
      stageSecrets,
      publishSecrets,
      place,
    };
  }

  /**
   * Adds the SELinux mount label to the volume's record. An existing mount keeps its label. While a mount from an agent
   * without SELinux support exists, new pods share it without a label, and its files are relabeled.
   */
  async #withLabel(pod: WantedPod, about: CSIDriver | undefined, volume: Published): Promise<Published> {
    const { seLinux } = this.#options;
    if (!seLinux || volume.isDevice) return volume;
    const own = await this.#published.find(volume.podUid, volume.name);
    const users = own ? [own] : await this.#published.others(volume);
    if (users.some(({ seLinuxLabel }) => seLinuxLabel === undefined)) return volume;
    const wanted = () => (about?.spec.seLinuxMount ? mountLabel(pod, volume.volume!, seLinux.fileContext) : '');
    return { ...volume, seLinuxLabel: own?.seLinuxLabel ?? wanted() };
  }

  #inlineSource(): VolumeSource {
    return {
      handles: ({ csi }) => csi !== undefined,
      isWritable: ({ csi }) => csi?.readOnly !== true,
      usesPodDisk: () => false,
      outlivesPod: true,
      prepare: async ({ pod, volume, place }) => {
        const request = () => this.#ofPod(pod, volume, place);
        if (!(await isShown(this.#options.mounter, place))) await this.#show(await request());
        else void this.#refresh(pod, volume.name, volume.csi!.driver, request);
      },
    };
  }

  async #ofPod(pod: WantedPod, { name, csi }: Volume, place: string): Promise<Request> {
    const { driver, fsType, readOnly, volumeAttributes, nodePublishSecretRef } = csi!;
    const about = await this.#facts.driver(driver);
    if (!about?.spec.volumeLifecycleModes?.includes('Ephemeral'))
      throw new Error(
        `driver "${driver}" does not support inline volumes: its CSIDriver must list Ephemeral in spec.volumeLifecycleModes`,
      );
    const { namespace, uid } = pod.metadata;
    const id = createHash('sha256').update(`${uid}/${name}`).digest('hex');
    return {
      pod,
      volume: {
        podUid: uid,
        name,
        volume: name,
        driver,
        handle: `csi-${id}`,
        isDevice: false,
        isEphemeral: true,
      },
      about,
      attachment: {},
      use: useOf({ accessModes: ['ReadWriteOnce'], csi: { driver, volumeHandle: '', fsType, readOnly } }, pod, false),
      attributes: volumeAttributes ?? {},
      stageSecrets: {},
      publishSecrets: await this.#facts.secret(nodePublishSecretRef && { namespace, name: nodePublishSecretRef.name }),
      place,
    };
  }

  async #show(request: Request): Promise<void> {
    const { mounter } = this.#options;
    const { pod, volume, use, about, place } = request;
    const publish = await this.#publishRequest(request);
    const cancel = this.#options.clock.setTimer(SLOW_MS, () => {
      const message = `MountVolume.SetUp waits for volume "${volume.name}": driver "${volume.driver}" has not finished after ${SLOW_MS / 1000} s`;
      this.#options.onProblem?.(volume.podUid, 'FailedMount', message);
    });
    const published = this.#mounting.publish(publish, async (path, isShared) => {
      if (!changesGroup(use, about, publish.driver.capabilities)) return;
      // Skips a volume that a pod with the same fsGroup already uses, to keep the modes that pod has set, such as 0700
      // on a database's directory.
      if (isShared && (await groupOfVolume(path)) === use.fsGroup) return;
      const onlyIfRootDiffers = pod.spec.securityContext?.fsGroupChangePolicy === 'OnRootMismatch';
      await giveToGroup(path, use.fsGroup!, onlyIfRootDiffers);
    });
    const target = await published.finally(cancel);
    // The bind mount comes last, so that an agent that exits earlier finds no volume there and starts over.
    if (volume.isDevice) await writeFile(place, '', { mode: 0o600 });
    else await mkdir(place, { recursive: true });
    await mounter.mount({ type: 'bind', source: target, target: place, options: [] });
    this.#republishing.told(volume.podUid, volume.name, about?.spec.requiresRepublish === true);
  }

  async #publishRequest({ pod, volume, use, about, ...request }: Request): Promise<PublishRequest> {
    const driver = this.driver(volume.driver);
    const tokens = await this.#facts.tokens(pod, about);
    const areSecret = about?.spec.serviceAccountTokenInSecrets === true;
    const mountOptions = [...use.mountOptions, ...contextOptions(volume.seLinuxLabel)];
    return {
      volume,
      driver,
      capability: capabilityOf({ ...use, mountOptions }, driver.capabilities),
      isReadOnly: use.isReadOnly,
      isAlone: use.accessModes.includes('ReadWriteOncePod'),
      attributes: request.attributes,
      podFacts: { ...podFacts(pod, about, volume.isEphemeral), ...(areSecret ? {} : tokens) },
      attachment: request.attachment,
      stageSecrets: request.stageSecrets,
      publishSecrets: { ...request.publishSecrets, ...(areSecret ? tokens : {}) },
    };
  }

  /**
   * Republishes the volume if the driver requires it and it is due. Never rejects, because the pod keeps running
   * regardless.
   */
  async #refresh({ metadata }: WantedPod, name: string, driver: string, ask: () => Promise<Request>): Promise<void> {
    const { uid } = metadata;
    if (!this.#republishing.isDue(uid, name)) return;
    // Recorded first, so that concurrent refreshes do not repeat the call.
    this.#republishing.told(uid, name, true);
    try {
      const isWanted = (await this.#facts.driver(driver))?.spec.requiresRepublish === true;
      const isThere = isWanted && (await this.#mounting.republish(await this.#publishRequest(await ask())));
      if (!isThere) this.#republishing.told(uid, name, false);
    } catch (error) {
      this.#options.logger.warn({ err: error, pod: metadata.name, volume: name }, 'cannot republish the volume');
    }
  }

  async #release(podUid: string): Promise<void> {
    if (this.#published.expectNoMore(podUid)) void this.#reportInUse();
    const volumes = await this.#published.ofPod(podUid);
    const ends = volumes.map(async (volume) => this.#mounting.unpublish(volume, this.driver(volume.driver)));
    const failed = (await Promise.allSettled(ends)).find((end) => end.status === 'rejected');
    if (failed) throw failed.reason;
    await this.#published.removePod(podUid);
    this.#republishing.forget(podUid);
    this.#facts.forget(podUid);
  }
}
