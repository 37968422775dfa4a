/**
 * The cluster on which the power is cut: one machine that is a master and a worker. It remembers what the cluster has
 * acknowledged, and checks that after each cut.
 */
import { createHash, randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import type { ConfigMap, Pod, Secret } from '../../../src/api/generated/types/core-v1.ts';
import { isReason } from '../../../src/api/status.ts';
import { resources } from '../../../src/api/types.ts';
import { HttpClient } from '../../../src/client/http-client.ts';
import { parseKubeconfig } from '../../../src/client/kubeconfig.ts';
import { waitFor } from '../../support/cluster.ts';
import { bootSystemd } from '../../support/machines/installed.ts';
import type { Machine } from '../../support/machines/machine.ts';
import type { MachineSet } from '../../support/machines/machine-set.ts';
import type { Tunnel } from '../../support/machines/tunnel.ts';
import { contentOf } from './cut.ts';

export const timeoutMs = 150_000;
export const namespace = 'default';
/** Pods leave their results in this directory. It is in memory, so a result is never older than the last boot. */
const notes = '/run/notes';
/** A script that fills an empty volume with random data and syncs it, and then prints the data's checksum. */
export const fillOnce = `if [ ! -e /data/filled ]; then
  for file in file filled; do dd if=/dev/urandom of=/data/$file bs=1M count=1 conv=fsync; done
fi; sha256sum </data/file`;

export const checksumOf = (data: string | Buffer): string => `${createHash('sha256').update(data).digest('hex')}  -\n`;

export interface PodOptions {
  readonly image?: string | undefined;
  readonly mayPull?: boolean;
  readonly node?: Machine;
  /** The source of the volume that is mounted at /data. */
  readonly data?: object;
}

export class Lab {
  readonly machines: MachineSet;
  readonly m1: Machine;
  /** A host directory that the machines see read-only. */
  readonly shared: string;
  /** The acknowledged objects: each name has a ConfigMap and a Secret with this value. */
  objects = new Map<string, string>();
  /** The image that was loaded last, and the checksum of its file /payload. */
  loaded: { readonly image: string; readonly checksum: string } | undefined;
  /** The checksum of the data on the volume of the pod `keeper`, which runs through all cuts. */
  #volumeChecksum: string | undefined;
  /** Whether the cluster is as `ensureCluster` leaves it. */
  #isLiving = false;
  readonly #tunnel: Tunnel;

  constructor(machines: MachineSet, tunnel: Tunnel, shared: string) {
    this.machines = machines;
    this.m1 = machines.get('m1');
    this.#tunnel = tunnel;
    this.shared = shared;
  }

  trimast(...args: string[]): Promise<string> {
    return this.m1.must('trimast', ...args);
  }

  /** Calls the API with the kubeconfig that is on the machine's disk now. */
  async api<T>(use: (client: HttpClient) => Promise<T>): Promise<T> {
    const access = parseKubeconfig(contentOf(this.m1, '/etc/trimast/kubeconfig') ?? '');
    const client = new HttpClient({ ...access, server: `https://127.0.0.1:${this.#tunnel.port}` });
    try {
      return await use(client);
    } finally {
      client.close();
    }
  }

  async waitForApi(): Promise<void> {
    const get = () => this.api((client) => client.get(resources.serviceAccounts, { namespace, name: 'default' }));
    await waitFor('the API', get, timeoutMs);
  }

  /** Makes the next `ensureCluster` start over. */
  discard(): void {
    this.#isLiving = false;
  }

  /** Replaces the machine with an empty one. */
  async wipe(): Promise<void> {
    this.#isLiving = false;
    this.objects = new Map();
    this.#volumeChecksum = undefined;
    this.loaded = undefined;
    for (const { name } of this.machines.machines) if (name !== 'm1') await this.machines.takeOut(name);
    await this.m1.burn();
    await bootSystemd(this.m1);
  }

  /** Keeps the cluster of the previous cut if there is one, and adds objects that the next cut must not lose. */
  async ensureCluster(): Promise<void> {
    if (!this.#isLiving) {
      await this.wipe();
      await this.trimast('init', '--worker');
      await this.startKeeper();
      this.#isLiving = true;
    }
    await this.addObjects();
  }

  async startKeeper(): Promise<void> {
    await this.waitForApi();
    await this.createPod('keeper', fillOnce, { data: await this.createClaim('keeper') });
    this.#volumeChecksum = await this.waitForNote('keeper');
  }

  async addObjects(): Promise<{ name: string; value: string }> {
    const [name, value] = [`kept-${this.objects.size}`, randomUUID()];
    const [apiVersion, metadata] = ['v1', { namespace, name }];
    const map: ConfigMap = { apiVersion, kind: 'ConfigMap', metadata, data: { value } };
    const secret: Secret = { apiVersion, kind: 'Secret', metadata, stringData: { value } };
    await this.api((client) =>
      Promise.all([client.create(resources.configMaps, map), client.create(resources.secrets, secret)]),
    );
    this.objects.set(name, value);
    return { name, value };
  }

  /** Creates a claim of the default class, and returns the volume source for a pod. */
  async createClaim(name: string): Promise<object> {
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '32Mi' } } };
    const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { namespace, name }, spec };
    await this.api((client) => client.create(resources.persistentVolumeClaims, claim));
    return { persistentVolumeClaim: { claimName: name } };
  }

  /** Creates a pod that saves the output of `script` as a note at each start, and then sleeps. */
  createPod(name: string, script: string, options: PodOptions = {}): Promise<Pod> {
    const { image = 'trimast.local/busybox', node = this.m1, data = { emptyDir: {} } } = options;
    const imagePullPolicy = options.mayPull ? 'IfNotPresent' : 'Never';
    const main = `(${script}) >/notes/${name}.new; mv /notes/${name}.new /notes/${name}; exec sleep infinity`;
    const volumeMounts = ['notes', 'data'].map((volume) => ({ name: volume, mountPath: `/${volume}` }));
    const spec = {
      nodeSelector: { 'kubernetes.io/hostname': node.name },
      terminationGracePeriodSeconds: 1,
      containers: [{ name: 'main', image, imagePullPolicy, command: ['sh', '-ec', main], volumeMounts }],
      volumes: [
        { name: 'notes', hostPath: { path: notes, type: 'DirectoryOrCreate' } },
        { name: 'data', ...data },
      ],
    };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace, name }, spec } as Pod;
    return this.api((client) => client.create(resources.pods, pod));
  }

  noteOf(pod: string, node = this.m1): string | undefined {
    return contentOf(node, `${notes}/${pod}`);
  }

  waitForNote(pod: string, node = this.m1): Promise<string> {
    return waitFor(`the pod ${pod} to start`, async () => this.noteOf(pod, node), timeoutMs);
  }

  /** Deletes the pod, and waits until its node has removed it. */
  async deletePod(name: string): Promise<void> {
    const key = { namespace, name };
    await this.api((client) => client.delete(resources.pods, key));
    const isGone = async () => {
      await delay(200);
      return this.api((client) => client.get(resources.pods, key)).then(
        () => false,
        (error: unknown) => isReason(error, 'NotFound'),
      );
    };
    await waitFor(`the pod ${name} to be removed`, isGone, timeoutMs);
  }

  /** Runs a script in a new pod, and returns its output. */
  async runPod(script: string, options: PodOptions = {}): Promise<string> {
    const name = `probe-${randomUUID().slice(0, 8)}`;
    await this.createPod(name, script, options);
    const output = await this.waitForNote(name, options.node);
    await this.deletePod(name);
    return output;
  }

  async expectObjects(): Promise<void> {
    await this.waitForApi();
    const maps = await this.api((client) => client.list<ConfigMap>(resources.configMaps, { namespace }));
    const secrets = await this.api((client) => client.list<Secret>(resources.secrets, { namespace }));
    for (const [{ items }, decode] of [[maps, String] as const, [secrets, atob] as const]) {
      const kept = items.filter(({ metadata }) => this.objects.has(metadata!.name!));
      expect(new Map(kept.map(({ metadata, data }) => [metadata!.name, decode(data!.value!)]))).toEqual(this.objects);
    }
  }

  /** Checks the objects, the volume and the loaded image, and that a new pod starts on `node` and reads a Secret. */
  async expectIntact(node = this.m1): Promise<void> {
    await this.expectObjects();
    const { name, value } = await this.addObjects();
    const { image, checksum = '' } = (node === this.m1 && this.loaded) || {};
    const script = 'cat /data/value; [ ! -e /payload ] || sha256sum </payload';
    expect(await this.runPod(script, { node, image, data: { secret: { secretName: name } } })).toBe(value + checksum);
    if (this.#volumeChecksum !== undefined) expect(await this.waitForNote('keeper')).toBe(this.#volumeChecksum);
    const empty = ['/etc/trimast', '/etc/systemd/system', '-type', 'f', '-size', '0'];
    expect(await node.must('find', ...empty, '!', '-name', '*.tmp', '!', '-name', '*.lock')).toBe('');
  }
}
