/**
 * Metrics, discovery and authorization for controllers that run outside the masters, implemented with requests to the
 * API server.
 */
import type { SubjectAccessReview } from '../../api/generated/types/authorization-v1.ts';
import type { GroupVersionResource } from '../../api/types.ts';
import { type DiscoveredResource, discover } from '../../client/discovery.ts';
import type { ApiClient } from '../../client/types.ts';
import type { DeletableResource, MetricsApi } from '../../controllers/index.ts';
import type { createCertificateSigner } from '../../server/certificate-signer.ts';
import type { LoopClients } from './loop-clients.ts';

const podMetrics: GroupVersionResource = { group: 'metrics.k8s.io', version: 'v1beta1', resource: 'pods' };
const definitions: GroupVersionResource = {
  group: 'apiextensions.k8s.io',
  version: 'v1',
  resource: 'customresourcedefinitions',
};
const reviews: GroupVersionResource = {
  group: 'authorization.k8s.io',
  version: 'v1',
  resource: 'subjectaccessreviews',
};

/** Reads the cluster's metrics APIs for autoscalers, as the ServiceAccount `account`. */
export function clusterMetrics(clients: LoopClients, account: string): MetricsApi {
  const read = async (path: string): Promise<unknown> => JSON.parse(await clients.raw(path, { account }));
  return {
    async podMetrics(namespace) {
      return (await clients.clientOf(account).list<object>(podMetrics, { namespace })).items;
    },
    async get(group, path) {
      const { preferredVersion } = (await read(`/apis/${group}`)) as { preferredVersion: { groupVersion: string } };
      return read(`/apis/${preferredVersion.groupVersion}/${path}`);
    },
  };
}

/**
 * Returns the resources that support list, watch and delete, each in one version only. Custom resources are omitted,
 * because they change at run time.
 */
export async function deletableResources(clients: LoopClients): Promise<readonly DeletableResource[]> {
  const [all, { items }] = await Promise.all([
    discover((path, accept) => clients.raw(path, { accept })),
    clients.client.list<{ readonly metadata?: { readonly name?: string } }>(definitions),
  ]);
  const idOf = ({ resource, group }: DiscoveredResource) => `${resource}.${group}`;
  const seen = new Set(items.map(({ metadata }) => metadata?.name));
  // Omits Events of events.k8s.io, which are the same objects as core Events.
  seen.add('events.events.k8s.io');
  return all.filter((one) => {
    if (seen.has(idOf(one)) || !['list', 'watch', 'delete'].every((verb) => one.verbs.includes(verb))) return false;
    seen.add(idOf(one));
    return true;
  });
}

type Authorizer = Parameters<typeof createCertificateSigner>[1];

/** Authorizes through the API server's SubjectAccessReview. */
export function accessReviews(client: ApiClient): Authorizer {
  return {
    async authorize({ user: { name: user, groups, uid, extra }, verb, resource, subresource }) {
      const resourceAttributes = { ...resource, subresource, verb };
      const review = await client.create<SubjectAccessReview>(reviews, {
        apiVersion: 'authorization.k8s.io/v1',
        kind: 'SubjectAccessReview',
        spec: { user, groups: [...groups], uid, extra: extra as Record<string, string[]>, resourceAttributes },
      });
      return review.status?.allowed ? { allowed: true } : { allowed: false, reason: review.status?.reason ?? '' };
    },
  };
}
