/**
 * Checks a scheduler's journal against the rules of the Kubernetes API, without using our scheduler's code. Each
 * placement is checked against the state at that moment, and the final state is rated for evenness.
 */
import type {
  Node,
  NodeSelectorRequirement,
  Pod,
  PodAffinityTerm,
  Taint,
  Toleration,
} from '../../api/generated/types/core-v1.ts';
import { podOf, podsOf, type Scenario } from './scenario.ts';

export interface Verdict {
  /** The rules that placements violated. */
  readonly broken: readonly string[];
  readonly placed: number;
  /**
   * A workload's pod count in its fullest node or zone minus that in its emptiest, averaged over workloads. Nodes that
   * its node selector or affinity excludes do not count.
   */
  readonly skew: { readonly host: number; readonly zone: number };
  /** The standard deviation of the requested share of each uncordoned node, in percent. */
  readonly deviation: { readonly cpu: number; readonly memory: number };
}

interface Place {
  readonly pod: Pod;
  readonly node: Node;
}

const zone = 'topology.kubernetes.io/zone';
const units: Record<string, number> = { Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30, m: 1e-3, '': 1 };

function amount(text: string | number | undefined): number {
  const [, number, unit] = /^([\d.]+)(\D*)$/.exec(String(text ?? 0))!;
  return Number(number) * units[unit!]!;
}

const nameOf = ({ metadata }: Pod | Node) => metadata!.name!;
const labelsOf = ({ metadata }: Pod | Node) => metadata!.labels ?? {};
const requested = ({ spec }: Pod, resource: string) =>
  spec!.containers!.reduce((sum, { resources }) => sum + amount(resources?.requests?.[resource]), 0);
const hostPorts = ({ spec }: Pod) =>
  spec!.containers!.flatMap(({ ports }) => (ports ?? []).flatMap(({ hostPort }) => hostPort ?? []));
const selects = (selector: { matchLabels?: Record<string, string> | undefined } | undefined, pod: Pod) =>
  Object.entries(selector?.matchLabels ?? {}).every(([key, value]) => labelsOf(pod)[key] === value);

function tolerates(tolerations: readonly Toleration[], taint: Taint): boolean {
  return tolerations.some(
    ({ key, operator = 'Equal', value = '', effect }) =>
      (!key || key === taint.key) &&
      (!effect || effect === taint.effect) &&
      (operator === 'Exists' || value === (taint.value ?? '')),
  );
}

function meets(labels: Record<string, string>, { key, operator, values = [] }: NodeSelectorRequirement): boolean {
  const value = labels[key];
  switch (operator) {
    case 'In':
      return value !== undefined && values.includes(value);
    case 'NotIn':
      return value === undefined || !values.includes(value);
    case 'Exists':
      return value !== undefined;
    case 'DoesNotExist':
      return value === undefined;
    default:
      throw new Error(`the placement check does not support the operator ${operator}: add it to meets()`);
  }
}

/** Whether the node matches the pod's node selector and required node affinity. */
function wants({ spec }: Pod, node: Node): boolean {
  const labels = labelsOf(node);
  const terms =
    spec!.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? undefined;
  return (
    Object.entries(spec!.nodeSelector ?? {}).every(([key, value]) => labels[key] === value) &&
    (!terms || terms.some(({ matchExpressions = [] }) => matchExpressions.every((one) => meets(labels, one))))
  );
}

class Judge {
  readonly broken: string[] = [];
  readonly places = new Map<number, Place>();
  readonly cordoned = new Set<string>();
  readonly #nodes: readonly Node[];

  constructor(nodes: readonly Node[]) {
    this.#nodes = nodes;
  }

  place(number: number, pod: Pod, node: Node): void {
    const others = [...this.places.values()];
    const check = (holds: boolean, rule: string) => {
      if (!holds) this.broken.push(`${nameOf(pod)} on ${nameOf(node)}: ${rule}`);
    };
    check(!this.places.has(number), 'the pod is already placed');
    check(!this.cordoned.has(nameOf(node)), 'the node is cordoned');
    check(wants(pod, node), "the node does not match the pod's node selector or node affinity");
    const { tolerations = [], topologySpreadConstraints = [], affinity } = pod.spec!;
    const forbids = (node.spec?.taints ?? []).filter(({ effect }) => effect !== 'PreferNoSchedule');
    check(
      forbids.every((taint) => tolerates(tolerations, taint)),
      'a taint is not tolerated',
    );
    const here = others.filter((other) => other.node === node);
    for (const resource of ['cpu', 'memory']) {
      const used = [...here.map((other) => other.pod), pod].reduce((sum, one) => sum + requested(one, resource), 0);
      check(
        used <= amount(node.status!.allocatable![resource]) * (1 + 1e-9),
        `the pods request more ${resource} than the node has`,
      );
    }
    check(here.length < amount(node.status!.allocatable!.pods), 'the node has too many pods');
    const taken = new Set(here.flatMap((other) => hostPorts(other.pod)));
    check(!hostPorts(pod).some((port) => taken.has(port)), 'a host port is taken');

    const shares = (other: Place, { topologyKey }: PodAffinityTerm) =>
      labelsOf(other.node)[topologyKey] === labelsOf(node)[topologyKey];
    const apart = (one: Pod) =>
      one.spec!.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
    for (const term of apart(pod))
      check(
        !others.some((other) => selects(term.labelSelector, other.pod) && shares(other, term)),
        "the pod's anti-affinity is violated",
      );
    for (const other of others)
      for (const term of apart(other.pod))
        check(
          !(selects(term.labelSelector, pod) && shares(other, term)),
          `the anti-affinity of ${nameOf(other.pod)} is violated`,
        );
    for (const term of affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []) {
      const wanted = others.filter((other) => selects(term.labelSelector, other.pod));
      const isFirst = wanted.length === 0 && selects(term.labelSelector, pod);
      check(isFirst || wanted.some((other) => shares(other, term)), "the pod's affinity is not satisfied");
    }
    for (const { topologyKey, maxSkew, whenUnsatisfiable, labelSelector } of topologySpreadConstraints) {
      if (whenUnsatisfiable !== 'DoNotSchedule') continue;
      const counts = this.#counts(topologyKey, (other) => selects(labelSelector, other), pod);
      const own = counts.get(labelsOf(node)[topologyKey]!)! + 1;
      check(own - Math.min(...counts.values()) <= maxSkew, `maxSkew is exceeded for ${topologyKey}`);
    }
    this.places.set(number, { pod, node });
  }

  /** Counts pods per domain, over all domains allowed by `pod`'s node selector and affinity. */
  #counts(topologyKey: string, isCounted: (pod: Pod) => boolean, pod: Pod): Map<string, number> {
    const counts = new Map<string, number>();
    for (const node of this.#nodes) if (wants(pod, node)) counts.set(labelsOf(node)[topologyKey]!, 0);
    for (const other of this.places.values()) {
      const domain = labelsOf(other.node)[topologyKey]!;
      if (isCounted(other.pod) && counts.has(domain)) counts.set(domain, counts.get(domain)! + 1);
    }
    return counts;
  }

  meanSkew(topologyKey: string): number {
    const workloads = new Map([...this.places.values()].map(({ pod }) => [labelsOf(pod).app!, pod]));
    const skews = [...workloads].map(([app, pod]) => {
      const counts = [...this.#counts(topologyKey, (other) => labelsOf(other).app === app, pod).values()];
      return Math.max(...counts) - Math.min(...counts);
    });
    return skews.reduce((sum, skew) => sum + skew, 0) / Math.max(1, skews.length);
  }

  deviation(resource: string): number {
    const usable = this.#nodes.filter((node) => !this.cordoned.has(nameOf(node)));
    const shares = usable.map((node) => {
      const here = [...this.places.values()].filter((place) => place.node === node);
      const used = here.reduce((sum, { pod }) => sum + requested(pod, resource), 0);
      return (100 * used) / amount(node.status!.allocatable![resource]);
    });
    const mean = shares.reduce((sum, share) => sum + share, 0) / shares.length;
    return Math.sqrt(shares.reduce((sum, share) => sum + (share - mean) ** 2, 0) / shares.length);
  }
}

/** Checks and rates the placements of a scenario. `journal` has one line per step; see `journal.ts`. */
export function judge({ nodes, steps }: Scenario, journal: readonly string[]): Verdict {
  const judging = new Judge(nodes);
  const pods: Pod[] = [];
  for (const [index, step] of steps.entries()) {
    if ('drain' in step) judging.cordoned.add(step.drain);
    else for (const { workload, index } of podsOf(step.create)) pods.push(podOf(workload, index, workload.name));
    for (const word of (journal[index] ?? '').split(' ').filter(Boolean)) {
      if (word.startsWith('=')) pods.push(pods[Number(word.slice(1))]!);
      else if (word.startsWith('-')) judging.places.delete(Number(word.slice(1)));
      else {
        const [pod, node] = word.split('>').map(Number);
        judging.place(pod!, pods[pod!]!, nodes[node!]!);
      }
    }
  }
  return {
    broken: judging.broken,
    placed: judging.places.size,
    skew: { host: judging.meanSkew('kubernetes.io/hostname'), zone: judging.meanSkew(zone) },
    deviation: { cpu: judging.deviation('cpu'), memory: judging.deviation('memory') },
  };
}
