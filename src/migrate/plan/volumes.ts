/** Groups the claims that must share a node, chooses that node, and refuses copies that would be wrong. */
import type { Node, PodSpec } from '../../api/generated/types/core-v1.ts';
import { claimNames } from '../../api/meta/pod-claims.ts';
import { annotationOf, claimType, type Item, idOf, labelOf, marks } from '../model.ts';
import type { PlanContext } from './context.ts';
import type { Copy } from './plan.ts';
import { isHistory } from './select.ts';
import { claimsOfSet, type StoragePlan, volumeOf } from './storage.ts';
import { mayRunOn, podSpecOf, renameNodes, workloadTypes } from './workloads.ts';
import { findWriters, howToStop } from './writers.ts';

export interface VolumeCopy {
  readonly claim: Copy;
  /** Absent: the scheduler follows the volume's node affinity. */
  readonly sourceNode: string | undefined;
}

/** Claims that some pod mounts together. One helper pod mounts them all in the target, so they get one node. */
export interface VolumeGroup {
  readonly namespace: string;
  readonly volumes: readonly VolumeCopy[];
  /** Where all their workloads may run. The first is preferred. */
  readonly nodes: readonly string[];
}

interface ClaimUse {
  readonly claims: readonly string[];
  readonly spec?: PodSpec | undefined;
}

export function planVolumes(copies: readonly Copy[], storage: StoragePlan, context: PlanContext): VolumeGroup[] {
  const { target, findings } = context;
  const isDone = (id: string) => annotationOf(target.get(id)?.object, marks.data) === 'done';
  const pending = new Map(
    copies.filter(({ id }) => storage.copied.has(id) && !isDone(id)).map((copy) => [copy.id, copy]),
  );
  checkWriters(pending, storage, context);
  const nodes = target.objects<Node>('nodes');
  const chosen = new Map<string, string>();
  return groupUses([...pending.keys()], claimUses(copies, context)).map(({ claims, specs }) => {
    const volumes = claims.map((id) => ({
      claim: pending.get(id)!,
      sourceNode: sourceNodeOf(pending.get(id)!, context),
    }));
    const namespace = volumes[0]!.claim.item.namespace!;
    const needs = specs.length > 0 ? specs : [{ containers: [] }];
    const eligible = nodes
      .filter((node) => needs.every((spec) => mayRunOn(spec, node)))
      .map(({ metadata }) => metadata!.name!);
    const text = 'No node of the target suits the pods of these claims. Add or label a node, or pass --node OLD=NEW';
    if (eligible.length === 0) for (const id of claims) findings.add('blocker', text, id);
    checkPodSecurity(namespace, context);
    const preferred = preferNode(originOf(volumes[0]!, context), eligible, chosen, context);
    return {
      namespace,
      volumes,
      nodes: eligible.toSorted((a, b) => Number(b === preferred) - Number(a === preferred)),
    };
  });
}

function checkWriters(pending: ReadonlyMap<string, Copy>, storage: StoragePlan, context: PlanContext): void {
  const { source, target, options, findings } = context;
  const advised = new Set<string>();
  for (const [id, writers] of findWriters(source)) {
    const isAtRisk = pending.has(id) || (storage.shared.has(id) && !target.get(id));
    if (!isAtRisk) {
      const text = 'The source writes to claims that have moved already. Those writes do not reach the target';
      if (storage.copied.has(id)) findings.add('warning', text, id);
    } else if (options.copyLive) {
      findings.add('warning', 'Volumes are taken while they are in use. A database may be damaged in the target', id);
    } else {
      const text = 'Volumes are in use. Stop their writers in the source and migrate again, or pass --copy-live';
      for (const advice of writers.map((writer) => howToStop(writer, source))) {
        if (!advised.has(advice)) findings.add('blocker', text, advice);
        advised.add(advice);
      }
    }
  }
}

/** A helper must be root to read and restore the files of all users. */
function checkPodSecurity(namespace: string, { source, target, findings }: PlanContext): void {
  const label = 'pod-security.kubernetes.io/enforce';
  for (const [side, cluster] of Object.entries({ source, target }))
    if (labelOf(cluster.get(`namespaces/${namespace}`)?.object, label) === 'restricted')
      findings.add(
        'blocker',
        `Helper pods run as root. In the ${side}, label these namespaces ${label}=baseline until they have moved`,
        namespace,
      );
}

function claimUses(copies: readonly Copy[], context: PlanContext): ClaimUse[] {
  const { source, options } = context;
  const named = ({ namespace }: Item, spec: PodSpec | undefined) =>
    claimNames({ spec }).map((name) => idOf(claimType, namespace, name));
  const ofWorkloads = copies.flatMap(({ item, object }) => {
    const spec = podSpecOf(item.type, object);
    if (!spec || isHistory(item, source)) return [];
    const ordinals = item.type === 'statefulsets.apps' ? claimsOfSet(item, context) : [];
    return [[], ...ordinals].map((own) => ({ claims: [...own, ...named(item, spec)], spec }));
  });
  // Operators' pods have no template that we could read.
  const ofOperators = source.ofType('pods').flatMap((pod) => {
    const controller = source.controllerOf(pod);
    if (!controller || workloadTypes.includes(controller.type)) return [];
    const spec = { ...structuredClone(podSpecOf('pods', pod.object)!), nodeName: undefined };
    renameNodes(spec, options.nodes);
    return [{ claims: named(pod, spec), spec }];
  });
  return [...ofWorkloads, ...ofOperators];
}

/** The connected components of claims, joined by their uses. */
function groupUses(ids: readonly string[], uses: readonly ClaimUse[]): { claims: string[]; specs: PodSpec[] }[] {
  const groupOf = new Map(ids.map((id) => [id, { claims: [id], specs: [] as PodSpec[] }]));
  for (const { claims, spec } of uses) {
    const [first, ...others] = new Set(claims.flatMap((id) => groupOf.get(id) ?? []));
    if (!first) continue;
    if (spec) first.specs.push(spec);
    for (const other of others) {
      first.claims.push(...other.claims);
      first.specs.push(...other.specs);
      for (const id of other.claims) groupOf.set(id, first);
    }
  }
  return [...new Set(groupOf.values())];
}

function sourceNodeOf({ id }: Copy, context: PlanContext): string | undefined {
  const { source, record, findings } = context;
  const { spec } = volumeOf(source.get(id)!, context)!;
  // A volume that is attached to a writer's node can be mounted only there.
  const isMounted = source
    .ofType('pods')
    .some(({ namespace, object }) => claimNames(object).some((name) => idOf(claimType, namespace, name) === id));
  if (spec?.nodeAffinity || !spec?.hostPath) return isMounted ? record.claimNodes[id] : undefined;
  // On any other node, the helper would find an empty directory and copy that.
  if (!record.claimNodes[id] && source.ofType('nodes').length > 1)
    findings.add(
      'blocker',
      'It is unknown which node has the data of these claims. Give their PersistentVolumes a nodeAffinity',
      id,
    );
  return record.claimNodes[id];
}

function originOf({ claim }: VolumeCopy, context: PlanContext): string {
  const required = volumeOf(context.source.get(claim.id)!, context)?.spec?.nodeAffinity?.required;
  return (
    required?.nodeSelectorTerms[0]?.matchExpressions?.[0]?.values?.[0] ??
    context.record.claimNodes[claim.id] ??
    claim.id
  );
}

/** Volumes of different source nodes go to different nodes while there are enough, so replicas stay apart. */
function preferNode(
  origin: string,
  eligible: readonly string[],
  chosen: Map<string, string>,
  { options }: PlanContext,
) {
  const load = (node: string) => [...chosen.values()].filter((other) => other === node).length;
  const known = [options.nodes.get(origin), chosen.get(origin), origin].find((node) => node && eligible.includes(node));
  const node = known ?? eligible.toSorted((a, b) => load(a) - load(b))[0];
  if (node && !chosen.has(origin)) chosen.set(origin, node);
  return node;
}
