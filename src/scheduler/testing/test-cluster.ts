/**
 * A small cluster for plugin tests. It takes nodes and pods as users write them, and reports refusals in Kubernetes'
 * wording.
 */
import type { Node, Pod, PodSpec } from '../../api/generated/types/core-v1.ts';
import { Cluster } from '../cluster/cluster.ts';
import { Decider } from '../framework/decider.ts';
import { explainRefusal } from '../framework/diagnosis.ts';
import { type Enabled, Framework } from '../framework/framework.ts';
import { Nominations } from '../framework/nominations.ts';
import { defaultPlugins } from '../plugins/index.ts';
import { PodReader, toNodeFacts } from '../pod-info.ts';

type NodeParts = Pick<NonNullable<Node['spec']>, 'taints' | 'unschedulable'> & {
  labels?: Record<string, string>;
  allocatable?: Record<string, string>;
  images?: Record<string, number>;
  declaredFeatures?: string[];
};

interface PodParts extends Partial<PodSpec> {
  readonly name?: string;
  readonly namespace?: string;
  readonly labels?: Record<string, string>;
  /** Uid of the controlling owner. */
  readonly owner?: string;
  /** The kind of the owner. Default: ReplicaSet. */
  readonly ownerKind?: string;
}

export class TestCluster {
  readonly cluster = new Cluster();
  readonly nominations = new Nominations();
  readonly decider: Decider;
  readonly #reader = new PodReader();
  #count = 0;

  /** By default, nodes have 2 CPUs and 4 GiB, and their name as the hostname label. */
  constructor(nodes: Record<string, NodeParts>, plugins: readonly Enabled[] = defaultPlugins()) {
    for (const [name, parts] of Object.entries(nodes)) this.node(name, parts);
    this.decider = new Decider(new Framework(plugins), this.cluster, this.nominations);
  }

  node(name: string, { labels, allocatable, images, declaredFeatures, ...spec }: NodeParts = {}): void {
    const facts = toNodeFacts({
      metadata: { name, labels: { 'kubernetes.io/hostname': name, ...labels } },
      spec,
      status: {
        declaredFeatures,
        allocatable: { cpu: '2', memory: '4Gi', pods: '110', ...allocatable },
        images: Object.entries(images ?? {}).map(([image, sizeBytes]) => ({ names: [image], sizeBytes })),
      },
    });
    this.cluster.setNode(facts);
  }

  /** Adds pods that are already running on the node. */
  running(nodeName: string, ...pods: PodParts[]): this {
    for (const parts of pods) this.cluster.setPod(this.pod({ ...parts, nodeName }));
    return this;
  }

  pod({
    name = `pod-${this.#count++}`,
    namespace = 'default',
    labels = { app: 'x' },
    owner,
    ownerKind: kind = 'ReplicaSet',
    ...spec
  }: PodParts = {}) {
    const ownerReferences = owner ? [{ apiVersion: 'apps/v1', kind, name: owner, uid: owner, controller: true }] : [];
    const pod: Pod = {
      metadata: { namespace, name, uid: name, labels, ownerReferences },
      spec: { containers: [{ name: 'c' }], ...spec },
    };
    return this.#reader.read(pod);
  }

  /** Returns the chosen node's name, or the reason why no node fits. */
  decide(parts: PodParts = {}): string {
    const { node, diagnosis } = this.decider.decide(this.pod(parts));
    return node ? node.name : explainRefusal(diagnosis!);
  }

  /** Like `decide`, but also places the pod on the node. */
  place(parts: PodParts = {}): string {
    const pod = this.pod(parts);
    const { node, diagnosis } = this.decider.decide(pod);
    if (node) this.cluster.assume(pod, node.name);
    return node ? node.name : explainRefusal(diagnosis!);
  }
}

export const asking = (cpu: string, memory = '0'): Partial<PodSpec> => ({
  containers: [{ name: 'c', resources: { requests: { cpu, memory } } }],
});
