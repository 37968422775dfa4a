/**
 * Kubernetes' node authorizer, with its messages: an agent may read what its pods need and write its own objects.
 * `admission/node-restriction.ts` makes the checks that depend on the written object. Resources without a rule here
 * follow the built-in rules of the role `system:node`.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { isOnEveryNode } from '../../api/log-pipelines/scope.ts';
import { type LogPipeline, logPipelines } from '../../api/log-pipelines/types.ts';
import { parseFieldSelector } from '../../api/meta/field-selector.ts';
import { resources } from '../../api/types.ts';
import { assert } from '../../lib/assert.ts';
import type { ObjectStore } from '../../store/types.ts';
import { objectKey } from '../keys.ts';
import { decodeLean, recordOf } from '../object-record.ts';
import { type Attributes, type Authorizer, type Decision, identities } from '../types.ts';
import { hasPod, isAttachedTo, usesClaim, usesResourceClaim, usesVolume, usesVolumeSecret } from './node-storage.ts';
import { referencedNames } from './pod-references.ts';
import { defaultPolicy } from './rbac/default-policy.ts';
import { type PolicyRule, ruleAllows } from './rbac/rules.ts';

const allowed: Decision = { allowed: true };

function deny(reason: string): Decision {
  return { allowed: false, reason };
}

/** Returns the name of the node that the user represents, or undefined. */
export function nodeNameOf(user: { readonly name: string; readonly groups: readonly string[] }): string | undefined {
  if (!user.groups.includes(identities.nodesGroup) || !user.name.startsWith(identities.nodeUserPrefix))
    return undefined;
  return user.name.slice(identities.nodeUserPrefix.length) || undefined;
}

const readVerbs = new Set(['get', 'list', 'watch']);
const ownVerbs = new Set(['get', 'create', 'update', 'patch', 'delete']);

/** The namespace of the nodes' heartbeat Leases. */
export const nodeLeaseNamespace = 'kube-node-lease';

const nodeRole = 'system:node';

type Judge = (attributes: Attributes, node: string, store: ObjectStore) => Decision;

const slices = 'resourceslices.resource.k8s.io';

const judges: Readonly<Record<string, Judge>> = {
  nodes,
  pods,
  secrets: readable((store, namespace, name, node) => references(store, namespace, name, node, 'secrets')),
  configmaps: readable((store, namespace, name, node) => references(store, namespace, name, node, 'configmaps')),
  serviceaccounts: accounts,
  'leases.coordination.k8s.io': leases,
  'csinodes.storage.k8s.io': csiNodes,
  [slices]: resourceSlices,
  persistentvolumeclaims: claims,
  persistentvolumes: gettable((store, _namespace, name, node) => usesVolume(store, name, node)),
  'volumeattachments.storage.k8s.io': gettable((store, _namespace, name, node) => isAttachedTo(store, name, node)),
  'resourceclaims.resource.k8s.io': gettable(usesResourceClaim),
  'podcertificaterequests.certificates.k8s.io': podCertificateRequests,
  [`${logPipelines.resource}.${logPipelines.group}`]: pipelines,
};

export function nodeAuthorizer(store: ObjectStore): Authorizer {
  const rules = nodeRules();
  return {
    authorize(attributes) {
      const { user, resource } = attributes;
      const node = nodeNameOf(user);
      if (node === undefined) {
        const nameless = user.name === identities.nodeUserPrefix && user.groups.includes(identities.nodesGroup);
        return deny(nameless ? `unknown node for user "${user.name}"` : '');
      }
      if (resource) {
        const kind = resource.group === '' ? resource.resource : `${resource.resource}.${resource.group}`;
        const judge = Object.hasOwn(judges, kind) ? judges[kind] : undefined;
        if (judge) return judge(attributes, node, store);
      }
      return rules.some((rule) => ruleAllows(rule, attributes)) ? allowed : deny('');
    },
  };
}

/** Returns the built-in rules of the node role, ignoring any changes to the stored role. */
function nodeRules(): readonly PolicyRule[] {
  const role = defaultPolicy().find(({ kind, name }) => kind === 'ClusterRole' && name === nodeRole);
  assert(role?.rules, 'there is no default role for nodes', { nodeRole });
  return role.rules;
}

/** Whether an object is related to the node. */
type Relation = (store: ObjectStore, namespace: string, name: string, node: string) => boolean;

function related(relation: Relation, { namespace = '', name }: Attributes, node: string, store: ObjectStore): Decision {
  if (name === undefined) return deny('No Object name found');
  if (relation(store, namespace, name, node)) return allowed;
  return deny(`no relationship found between node '${node}' and this object`);
}

function gettable(relation: Relation): Judge {
  return (attributes, node, store) => {
    if (attributes.verb !== 'get') return deny('can only get individual resources of this type');
    if (attributes.subresource !== undefined) return deny('cannot get subresource');
    return related(relation, attributes, node, store);
  };
}

function readable(relation: Relation): Judge {
  return (attributes, node, store) => {
    if (!readVerbs.has(attributes.verb)) return deny('can only read resources of this type');
    if (attributes.subresource !== undefined) return deny('cannot read subresource');
    if (attributes.namespace === undefined) return deny('can only read namespaced object of this type');
    return related(relation, attributes, node, store);
  };
}

function claims(attributes: Attributes, node: string, store: ObjectStore): Decision {
  if (attributes.subresource !== 'status') return gettable(usesClaim)(attributes, node, store);
  // A node reports the progress of a claim's expansion.
  const { verb } = attributes;
  if (verb !== 'update' && verb !== 'patch') return deny('can only get/update/patch this type');
  return related(usesClaim, attributes, node, store);
}

/**
 * Agents receive LogPipelines through their session with a master. They use the API only to get a pipeline and update
 * its delivery status.
 */
function pipelines(attributes: Attributes, node: string, store: ObjectStore): Decision {
  const { verb, subresource } = attributes;
  const isReport = subresource === 'status' ? verb === 'update' : subresource === undefined && verb === 'get';
  return isReport ? related(runsPipeline, attributes, node, store) : deny('');
}

function runsPipeline(store: ObjectStore, namespace: string, name: string, node: string): boolean {
  const item = store.get(objectKey(logPipelines, namespace, name));
  // Allows access to a missing pipeline, so that the agent gets NotFound and stops reporting.
  if (!item) return true;
  const pipeline = decodeLean(recordOf(item)) as unknown as LogPipeline;
  // A node whose last pod in the namespace is gone must still be able to withdraw its problem report.
  if (isOnEveryNode(pipeline) || pipeline.status?.problems?.some((problem) => problem.node === node)) return true;
  return hasPod(store, namespace, node, () => true);
}

function nodes({ verb, subresource, name }: Attributes, node: string): Decision {
  if (subresource === 'status') return verb === 'update' || verb === 'patch' ? allowed : deny('');
  if (subresource !== undefined) return deny('');
  if (verb === 'create' || verb === 'update' || verb === 'patch') return allowed;
  if (!readVerbs.has(verb)) return deny('');
  if (name === node) return allowed;
  const others = name === undefined ? 'all nodes' : `'${name}'`;
  return deny(`node '${node}' cannot read ${others}, only its own Node object`);
}

function pods(attributes: Attributes, node: string, store: ObjectStore): Decision {
  const { verb, subresource, name, fieldSelector } = attributes;
  switch (subresource) {
    case undefined:
      if (verb === 'create' || verb === 'delete') return allowed;
      if (verb === 'get') return related(isBoundOrAbsent, attributes, node, store);
      if (!readVerbs.has(verb)) return deny('');
      if (selects(fieldSelector, 'spec.nodeName', node)) return allowed;
      if (name !== undefined) return related(isBoundTo, attributes, node, store);
      return deny('can only list/watch pods with spec.nodeName field selector');
    case 'status':
      return verb === 'update' || verb === 'patch' ? allowed : deny('');
    case 'eviction':
      return verb === 'create' ? allowed : deny('');
    default:
      return deny('');
  }
}

function isBoundTo(store: ObjectStore, namespace: string, name: string, node: string): boolean {
  const item = store.get(objectKey(resources.pods, namespace, name));
  return item !== undefined && (decodeLean(recordOf(item)) as Pod).spec?.nodeName === node;
}

/**
 * Unlike in Kubernetes, a node may get a pod that does not exist, because an agent waits for NotFound to confirm a
 * deletion. A node may not watch a missing pod by name.
 */
function isBoundOrAbsent(store: ObjectStore, namespace: string, name: string, node: string): boolean {
  return !store.get(objectKey(resources.pods, namespace, name)) || isBoundTo(store, namespace, name, node);
}

function references(
  store: ObjectStore,
  namespace: string,
  name: string,
  node: string,
  kind: 'secrets' | 'configmaps',
): boolean {
  if (hasPod(store, namespace, node, (pod) => referencedNames(pod, kind).has(name))) return true;
  return kind === 'secrets' && usesVolumeSecret(store, namespace, name, node);
}

function accounts(attributes: Attributes, node: string, store: ObjectStore): Decision {
  const { verb, subresource, name } = attributes;
  if (verb === 'get' && subresource === undefined) return related(runsAs, attributes, node, store);
  if (verb !== 'create' || name === undefined) return deny('can only create tokens for individual service accounts');
  if (subresource !== 'token') return deny('can only create token subresource of serviceaccount');
  // NodeRestriction checks which pod the token is bound to.
  return related(runsAs, attributes, node, store);
}

function runsAs(store: ObjectStore, namespace: string, name: string, node: string): boolean {
  return hasPod(store, namespace, node, ({ spec }) => spec?.serviceAccountName === name);
}

function leases({ verb, namespace, name }: Attributes, node: string): Decision {
  if (!ownVerbs.has(verb)) return deny('can only get, create, update, patch, or delete a node lease');
  if (namespace !== nodeLeaseNamespace) {
    return deny(`can only access leases in the "${nodeLeaseNamespace}" system namespace`);
  }
  // A create request has no name in its path, so admission checks the object's name.
  if (verb === 'create' || name === node) return allowed;
  return deny('can only access node lease with the same name as the requesting node');
}

function csiNodes({ verb, subresource, name }: Attributes, node: string): Decision {
  // Access to the status is denied. The status holds only volume health, an alpha feature that is disabled.
  if (subresource === 'status') return deny('CSINode status access requires CSIVolumeHealth feature');
  if (!ownVerbs.has(verb)) return deny('can only get, create, update, patch, or delete a CSINode');
  if (subresource !== undefined) return deny('cannot authorize CSINode subresources');
  if (verb === 'create' || name === node) return allowed;
  return deny('can only access CSINode with the same name as the requesting node');
}

function resourceSlices(attributes: Attributes, node: string, store: ObjectStore): Decision {
  const { verb, subresource, fieldSelector } = attributes;
  if (subresource !== undefined) return deny('cannot authorize ResourceSlice subresources');
  switch (verb) {
    case 'create':
      return allowed;
    case 'get':
    case 'update':
    case 'patch':
    case 'delete':
      return related(namesNode(sliceResource), attributes, node, store);
    case 'list':
    case 'watch':
    case 'deletecollection':
      if (selects(fieldSelector, 'spec.nodeName', node)) return allowed;
      return deny('can only list/watch/deletecollection resourceslices with nodeName field selector');
    default:
      return deny(
        'only the following verbs are allowed for a ResourceSlice: get, watch, list, create, update, patch, delete, deletecollection',
      );
  }
}

function podCertificateRequests(attributes: Attributes, node: string, store: ObjectStore): Decision {
  const { verb, subresource, fieldSelector } = attributes;
  if (subresource !== undefined) return deny('nodes may not access the status subresource of PodCertificateRequests');
  if (verb === 'create') return allowed;
  if (verb === 'get') return related(namesNode(certificateRequestResource), attributes, node, store);
  if (!readVerbs.has(verb)) return deny(`nodes may not ${verb} podcertificaterequests`);
  if (selects(fieldSelector, 'spec.nodeName', node)) return allowed;
  return deny('can only list/watch podcertificaterequests with nodeName field selector');
}

const sliceResource = { group: 'resource.k8s.io', resource: 'resourceslices', namespaced: false };
const certificateRequestResource = {
  group: 'certificates.k8s.io',
  resource: 'podcertificaterequests',
  namespaced: true,
};

/** Matches stored objects whose `spec.nodeName` is the node. */
function namesNode(resource: typeof sliceResource): Relation {
  return (store, namespace, name, node) => {
    const item = store.get(objectKey(resource, resource.namespaced ? namespace : undefined, name));
    const spec = item && (decodeLean(recordOf(item)).spec as { nodeName?: string } | undefined);
    return spec?.nodeName === node;
  };
}

function selects(fieldSelector: string | undefined, field: string, value: string): boolean {
  try {
    const terms = parseFieldSelector(fieldSelector ?? '');
    return terms.some((term) => term.field === field && term.value === value && !term.negated);
  } catch {
    return false;
  }
}
