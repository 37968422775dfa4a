/** Selects the source objects to copy. */
import type { CustomResourceDefinition } from '../../api/generated/types/apiextensions-v1.ts';
import type { Job } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { qualifiedResource } from '../../api/status.ts';
import { claimType, crdType, type Inventory, type Item, jobType, labelOf } from '../model.ts';
import { selectCharts } from './charts.ts';
import { isOurs, type PlanContext } from './context.ts';
import { isSystemObject, systemNamespaces } from './system-objects.ts';
import { checkTraefikConfig, traefikConfigId } from './traefik-config.ts';
import { isJobFinished, isPodFinished } from './workloads.ts';

/** The Trimast add-ons that provide these API groups, which k3s includes by default. */
const addonOfGroup = new Map([
  ['helm.cattle.io', 'helm'],
  ['traefik.io', 'ingress'],
  ['gateway.networking.k8s.io', 'ingress'],
]);

/**
 * Returns a matcher for object IDs, in which `*` matches any text. A pattern also matches every ID below it, so
 * `secrets/shop` matches `secrets/shop/db`.
 */
export function matcherOf(pattern: string): (id: string) => boolean {
  const literal = (text: string) => text.replace(/[\\^$.+?()[\]{}|]/g, '\\$&');
  const expression = new RegExp(`^${pattern.split(/\*+/).map(literal).join('.*')}(/|$)`);
  return (id) => expression.test(id);
}

function anyOf(patterns: readonly string[]): (item: Item) => boolean {
  const matchers = patterns.map(matcherOf);
  return ({ id, namespace }) =>
    matchers.some((matches) => matches(id) || (namespace && matches(`namespaces/${namespace}`)));
}

/**
 * Whether the object is part of a workload's history: a ReplicaSet, ControllerRevision or Job whose controller is a
 * built-in workload, such as a Deployment or CronJob.
 */
export function isHistory(item: Item, source: Inventory): boolean {
  const owner = source.controllerOf(item);
  const isKept = ['replicasets.apps', 'controllerrevisions.apps', jobType].includes(item.type);
  return isKept && owner !== undefined && ['apps', 'batch'].includes(owner.resource.group);
}

export function selectItems(context: PlanContext): Item[] {
  const { source, options, findings } = context;
  checkSelection(context);
  const [isExcluded, isIncluded] = [anyOf(options.exclude), anyOf(options.include)];
  const namespaceOf = (item: Item) => (item.type === 'namespaces' ? item.name : item.namespace);
  const isLeftOut = (item: Item) => {
    const namespace = namespaceOf(item);
    const isElsewhere = namespace && options.namespaces.length > 0 && !options.namespaces.includes(namespace);
    return isElsewhere || isExcluded(item);
  };
  const charts = selectCharts(context, { isLeftOut, isIncluded });
  const candidates = source.items.filter((item) => {
    const namespace = namespaceOf(item);
    const isNeeded = charts.moving.has(item.id);
    if (isLeftOut(item) || charts.staying.has(item.id)) return false;
    if ((isSystemObject(item, source) && !(isNeeded && item.namespace)) || isTransient(item, context)) return false;
    if (!namespace || !systemNamespaces.has(namespace) || isIncluded(item) || isNeeded) return true;
    if (item.id === traefikConfigId) return false;
    const isChart = item.resource.group === 'helm.cattle.io' && item.name !== 'traefik';
    if (isChart || isHistory(item, source)) return true;
    const text = 'Objects in system namespaces are not copied. Name those that you need with --include';
    if (item.namespace) findings.add('warning', text, item.id);
    return false;
  });
  const ids = new Set(candidates.map(({ id }) => id));
  checkTraefikConfig(ids, context);
  const served = servedVersions(context, candidates);
  return candidates.filter((item) => {
    if (isHistory(item, source)) return belongsToCopy(item, ids, context);
    const { type, resource } = item;
    if (served.has(`${type} ${resource.version}`)) return true;
    const missing = `The target lacks the kind ${resource.kind} (${type}, ${resource.version})`;
    const addon = addonOfGroup.get(resource.group);
    const remedy = addon ? `Run "trimast addon enable ${addon}"` : 'Install what provides it';
    findings.add('left', `${missing}. ${remedy} and migrate again, or pass --exclude ${type}`, item.id);
    return false;
  });
}

/**
 * Reports what could silently leave objects out: options that match nothing, types that cannot be listed, and
 * unavailable aggregated APIs.
 */
function checkSelection({ source, target, options, findings }: PlanContext): void {
  for (const name of options.namespaces)
    if (!source.get(`namespaces/${name}`))
      findings.add('blocker', '--namespace: the source has no such namespace', name);
  const known = [...source.items.map(({ id }) => id), ...source.resources.map(qualifiedResource)];
  for (const flag of ['exclude', 'include'] as const)
    for (const pattern of options[flag])
      if (!known.some(matcherOf(pattern)))
        findings.add(
          'blocker',
          `--${flag} matches nothing. Write RESOURCE.GROUP/NAMESPACE/NAME, with * for any text`,
          pattern,
        );
  const isExcluded = (type: string) => options.exclude.some((pattern) => matcherOf(pattern)(type));
  for (const [side, { unreadable }] of Object.entries({ source, target }))
    for (const [type, reason] of unreadable)
      if (!isExcluded(type))
        findings.add(
          'blocker',
          `Cannot list ${type} in the ${side}: ${reason}. Repair that, or pass --exclude ${type}`,
        );
  for (const { name, object } of source.ofType('apiservices.apiregistration.k8s.io')) {
    const { conditions = [] } = (object.status ?? {}) as { conditions?: { type: string; status: string }[] };
    if (conditions.some(({ type, status }) => type === 'Available' && status !== 'True'))
      findings.add(
        'warning',
        'These APIs are unavailable in the source, so any objects of theirs are not copied',
        name,
      );
  }
}

/**
 * Whether the object is skipped because it or its namespace is terminating, its controller or add-on recreates it, it
 * is a pod that has finished or runs to completion, or it belongs to the volume snapshot API. Warns about some of these
 * cases.
 */
function isTransient(item: Item, { source, findings }: PlanContext): boolean {
  const { id, type, resource, object } = item;
  const warn = (text: string) => findings.add('warning', text, id);
  const addon = labelOf(object, 'addons.trimast.io/name');
  if (addon && type !== 'namespaces' && type !== claimType) {
    findings.add('warning', `The objects of the add-on ${addon} are not copied. Enable it in the target`);
    return true;
  }
  const controller = object.metadata?.ownerReferences?.find((owner) => owner.controller);
  const namespace = source.get(`namespaces/${item.namespace ?? ''}`);
  if (type === 'pods') {
    if (controller || isPodFinished(object as Pod)) return true;
    if (((object as Pod).spec?.restartPolicy ?? 'Always') !== 'Always') {
      warn('Pods that run to completion are not copied, because they would run again');
      return true;
    }
  }
  if (object.metadata?.deletionTimestamp || namespace?.object.metadata?.deletionTimestamp) {
    if (type === claimType) warn('Claims that are being deleted are not copied');
    return true;
  }
  if (resource.group === 'snapshot.storage.k8s.io') {
    if (resource.resource === 'volumesnapshots') warn('Volume snapshots are not copied');
    return true;
  }
  // Objects that a pod controls, such as ephemeral volumes and device claims, are recreated with the pod.
  return controller?.kind === 'Pod' && controller.apiVersion === 'v1';
}

/**
 * Whether a history object, such as a ReplicaSet, is part of the plan. Its workload must be selected. If that workload
 * already exists in the target, only history that an earlier run copied is included.
 */
function belongsToCopy(item: Item, selected: ReadonlySet<string>, { source, target }: PlanContext): boolean {
  const owner = source.controllerOf(item)!;
  // Skip a CronJob's running Job, which finishes in the source. A suspended copy could block later runs in the target.
  if (item.type === jobType && !isJobFinished(item.object as Job)) return false;
  return selected.has(owner.id) && (!target.get(owner.id) || isOurs(target.get(item.id)?.object, source));
}

/** Returns `TYPE VERSION` for every type that the target serves now or will serve once the CRDs are copied. */
function servedVersions({ source, target }: PlanContext, candidates: readonly Item[]): Set<string> {
  const served = new Set(target.resources.map((one) => `${qualifiedResource(one)} ${one.version}`));
  for (const { id, type, name, object } of candidates) {
    if (type !== crdType || (target.get(id) && !isOurs(target.get(id)?.object, source))) continue;
    for (const version of (object as unknown as CustomResourceDefinition).spec?.versions ?? [])
      if (version.served) served.add(`${name} ${version.name}`);
  }
  return served;
}
