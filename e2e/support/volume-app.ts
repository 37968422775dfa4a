/** A StatefulSet with one pod and one claim, for tests of what happens to the claim's data. */
import type { PersistentVolume, Pod } from '../../src/api/generated/types/core-v1.ts';
import { type Cluster, waitFor } from './cluster.ts';

export interface AppOptions {
  readonly namespace?: string;
  readonly size?: string;
  readonly isBlock?: boolean;
  readonly env?: Readonly<Record<string, string>>;
}

export class VolumeApp {
  readonly claim: string;
  readonly pod: string;
  readonly namespace: string;
  readonly #cluster: Cluster;
  readonly #name: string;
  readonly #options: AppOptions;

  constructor(cluster: Cluster, name: string, options: AppOptions = {}) {
    this.#cluster = cluster;
    this.#name = name;
    this.#options = options;
    this.namespace = options.namespace ?? 'default';
    this.pod = `${name}-0`;
    this.claim = `data-${this.pod}`;
  }

  /** Creates or updates the StatefulSet, with the volume at /data. */
  async apply(): Promise<void> {
    const { size = '64Mi', isBlock = false, env = {} } = this.#options;
    const labels = { app: this.#name };
    const container = {
      ...{ name: 'main', image: 'trimast.local/busybox', command: ['sleep', 'infinity'] },
      env: Object.entries(env).map(([name, value]) => ({ name, value })),
      ...(isBlock
        ? { volumeDevices: [{ name: 'data', devicePath: '/data' }] }
        : { volumeMounts: [{ name: 'data', mountPath: '/data' }] }),
    };
    const claim = {
      ...{ accessModes: ['ReadWriteOnce'], volumeMode: isBlock ? 'Block' : 'Filesystem' },
      resources: { requests: { storage: size } },
    };
    const set = {
      ...{ apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: this.#name, namespace: this.namespace } },
      spec: {
        replicas: 1,
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { terminationGracePeriodSeconds: 1, containers: [container] } },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
      },
    };
    await this.#cluster.kubectl('apply -f -', JSON.stringify(set));
  }

  /** Waits until the pod runs on the node of its volume, and returns that node. */
  running(): Promise<string> {
    const probe = async () => {
      const { metadata, spec } = await this.#cluster.json<Pod>(`get pod ${this.pod} -n ${this.namespace}`);
      if (metadata?.deletionTimestamp || spec?.nodeName !== (await this.volume()).node) return undefined;
      await this.sh('true');
      return spec.nodeName;
    };
    return waitFor(`pod ${this.pod} to run`, probe, 180_000);
  }

  async volume(): Promise<{ readonly node: string; readonly id: string }> {
    const name = await this.#cluster.kubectl(
      `get pvc ${this.claim} -n ${this.namespace} -o jsonpath={.spec.volumeName}`,
    );
    const { spec } = await this.#cluster.json<PersistentVolume>(`get pv ${name}`);
    const node = spec!.nodeAffinity!.required!.nodeSelectorTerms[0]!.matchExpressions![0]!.values![0]!;
    return { node, id: spec!.csi!.volumeHandle };
  }

  async sh(script: string): Promise<string> {
    const command = ['exec', this.pod, '-n', this.namespace, '--', 'sh', '-ec', script];
    const { code, stdout, stderr } = await this.#cluster.tryKubectl(command);
    if (code !== 0) throw new Error(`${script}: ${stderr}`);
    return stdout;
  }

  /** Deletes the StatefulSet and keeps the claim. */
  async remove(): Promise<void> {
    await this.#cluster.kubectl(`delete statefulset ${this.#name} -n ${this.namespace} --cascade=foreground`);
  }
}
