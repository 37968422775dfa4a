/**
 * A fake API, two agents with their disks, and a workload, for one restore or move of the claim `shop/a` from n1 to n2.
 * A volume's content is the number of the last write. Every call to the API or to an agent is an effect that can fail.
 */
import type { PersistentVolume, Pod } from '../../../api/generated/types/core-v1.ts';
import { ApiError } from '../../../api/status.ts';
import { isFinal, skipAnnotation, transferAnnotation, type VolumeTransfer } from '../../../api/volume-backups/types.ts';
import type { VolumeBackupContext } from '../context.ts';
import type { Job, JobAnswer } from '../jobs.ts';
import { localVolumeOf } from '../local-volume.ts';
import { transferSteps } from '../transfer-steps.ts';
import { claim, node, pod, volume } from './objects.ts';

/**
 * `refused` has no effect. `lost` has its effect, but no response. With `crash`, the leader dies before the response.
 */
export const faultKinds = ['refused', 'lost', 'crash'] as const;
export interface Fault {
  readonly effect: number;
  readonly kind: (typeof faultKinds)[number];
}

export const backupContent = -1;
const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'app', uid: 'uid-set', controller: true };

interface ApiState {
  transfer: VolumeTransfer;
  volume: PersistentVolume | undefined;
  isHeld: boolean;
  isSkipped?: boolean;
  podNode: string | undefined;
  nodes: string[];
}

export class FakeTransfer {
  api: ApiState;
  /** The content of each volume, keyed by `node/volume ID`. */
  readonly disks = new Map([['n1/id-a', 0]]);
  readonly seals = new Set<string>();
  lastWrite = 0;
  effects = 0;
  copiesFail = false;
  /** The volume that the pod has open. It stays open for one more reconciliation after the pod is deleted. */
  #mounted: string | undefined = 'n1/id-a';
  readonly #running = new Set<string>();
  #hasCrashed = false;
  readonly #fault: Fault | undefined;

  constructor(restore: VolumeTransfer['spec']['restore'], fault?: Fault) {
    const old = volume('a', 'n1');
    this.#fault = fault;
    this.api = {
      transfer: { metadata: { name: 't', uid: 'new' }, spec: { namespace: 'shop', claim: 'a', node: 'n2', restore } },
      volume: {
        metadata: { ...old.metadata, uid: 'pv' },
        spec: { ...old.spec, persistentVolumeReclaimPolicy: 'Delete' },
      },
      ...{ isHeld: false, podNode: 'n1', nodes: ['n1', 'n2'] },
    };
  }

  get isFinal(): boolean {
    return isFinal(this.api.transfer);
  }

  /** The key of the claim's volume in `disks`. */
  get bound(): string | undefined {
    const found = localVolumeOf(claim('a'), this.api.volume);
    return found && `${found.node}/${found.volumeId}`;
  }

  restartAgents(): void {
    this.#running.clear();
  }

  /** Runs one reconciliation of the controller, and then one step of the workload. */
  async pass(): Promise<void> {
    const { transfer, volume, podNode, nodes } = structuredClone(this.api);
    const app = pod('a');
    const pods: Pod[] = podNode ? [{ metadata: { ...app.metadata, ownerReferences: [owner] }, spec: app.spec }] : [];
    const facts = {
      ...{ transfer, volume, pods, storageClass: undefined, claim: { ...claim('a'), status: { phase: 'Bound' } } },
      node: (name: string) => (nodes.includes(name) ? node(name) : undefined),
    };
    const step = transferSteps[transfer.status?.phase ?? '']!;
    const change = await step(this.#context(), facts).catch((error: Error) => {
      if (error instanceof TypeError) throw error;
      return { message: error.message };
    });
    const save = () => {
      this.api.transfer = { ...transfer, status: { ...transfer.status, ...change } };
    };
    await this.#effect(save).catch(() => undefined);
    this.#hasCrashed = false;
    this.#runWorkload();
  }

  #runWorkload(): void {
    const { api, bound = '' } = this;
    if (this.#mounted && this.disks.has(this.#mounted)) this.disks.set(this.#mounted, ++this.lastWrite);
    if (!api.podNode || !this.disks.has(this.#mounted ?? '')) this.#mounted = undefined;
    if (!api.isHeld) api.podNode ??= bound.split('/')[0];
    const canMount = this.disks.has(bound) && !this.seals.has(bound) && bound.startsWith(`${api.podNode}/`);
    // Only the pod of a move mounts the new volume, to show lost writes. After a restore the pod stays pending, so that
    // it does not overwrite the restored content.
    if (canMount && !api.transfer.spec.restore) this.#mounted ??= bound;
  }

  async #effect<T>(apply: () => T): Promise<T> {
    if (this.#hasCrashed) throw new Error('the leader has crashed');
    const kind = this.effects++ === this.#fault?.effect ? this.#fault.kind : undefined;
    if (kind === 'refused') throw new Error('the request was refused');
    const result = apply();
    this.#hasCrashed = kind === 'crash';
    if (kind) throw new Error('the response was lost');
    return result;
  }

  #context(): VolumeBackupContext {
    const { api } = this;
    const present = () => {
      if (!api.volume) throw new ApiError('NotFound', 'no such volume');
      return api.volume;
    };
    const stored: Record<string, () => object> = {
      persistentvolumes: present,
      volumebackuppolicies: () => ({ spec: { to: '/backups' } }),
      secrets: () => ({ data: { RESTIC_PASSWORD: 'eA==' } }),
    };
    const deletePod = () => {
      api.podNode = undefined;
    };
    const deleteVolume = () => {
      // The provisioner deletes the data when a volume with this reclaim policy is deleted.
      if (present().spec?.persistentVolumeReclaimPolicy === 'Delete') this.disks.delete(this.bound!);
      api.volume = undefined;
    };
    type Resource = { readonly resource: string };
    const client = {
      get: ({ resource }: Resource) => this.#effect(() => structuredClone(stored[resource]!())),
      evict: () => this.#effect(deletePod),
      delete: ({ resource }: Resource) => this.#effect(resource === 'pods' ? deletePod : deleteVolume),
      create: (_: Resource, created: PersistentVolume) =>
        this.#effect(() => {
          if (api.volume) throw new ApiError('AlreadyExists', 'the volume exists');
          api.volume = { ...created, status: { phase: 'Bound' } };
        }),
      patch: ({ resource }: Resource, _key: object, _type: string, { metadata, spec }: PersistentVolume) =>
        this.#effect(() => {
          if (resource === 'persistentvolumes') api.volume = { ...present(), spec: { ...present().spec, ...spec } };
          else if (metadata?.annotations?.[skipAnnotation]) api.isSkipped = true;
          else api.isHeld = Boolean(metadata?.annotations?.[transferAnnotation]);
        }),
    };
    return {
      client,
      call: (name: string, _id: string, job: Job) => this.#effect(() => this.#answer(name, job)),
      informers: { of: () => ({ get: () => api.volume }) },
      endpointOf: () => ({ nodeName: 'n1' }),
      signal: new AbortController().signal,
    } as never;
  }

  #answer(name: string, job: Job): JobAnswer {
    if (!this.api.nodes.includes(name)) throw new Error(`node "${name}" does not answer`);
    const key = `${name}/${'volumeId' in job ? job.volumeId : ''}`;
    const done = (result = {}): JobAnswer => ({ state: 'done', result });
    if (job.type === 'inspect') return done({ exists: this.disks.has(key), roomBytes: 2 ** 40 });
    if (job.type === 'seal') {
      if (!this.disks.has(key)) return { state: 'failed', message: 'no such volume' };
      this.seals.add(key);
      return done({ isInUse: this.#mounted === key });
    }
    if (job.type === 'unseal') this.seals.delete(key);
    else if (job.type === 'remove') this.disks.delete(key);
    else return this.#copy(key, job.type === 'pull' ? `n1/${job.sourceId}` : undefined);
    return done();
  }

  /**
   * Simulates a copy job, which finishes on the second call. Like the real agent, it never replaces a volume, and
   * copies only from a source that is sealed against new mounts and is unused.
   */
  #copy(key: string, source: string | undefined): JobAnswer {
    const isServed = !source || (this.disks.has(source) && this.seals.has(source) && this.#mounted !== source);
    if (this.copiesFail || !isServed) return { state: 'failed', message: 'cannot copy' };
    if (!this.#running.has(key)) {
      this.#running.add(key);
      return { state: 'running', progress: 'copying' };
    }
    if (!this.disks.has(key)) this.disks.set(key, source ? this.disks.get(source)! : backupContent);
    return { state: 'done', result: {} };
  }
}
