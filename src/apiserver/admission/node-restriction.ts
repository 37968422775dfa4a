/**
 * Kubernetes' "NodeRestriction": limits what a node may write to the resources listed here, mostly to the objects that
 * belong to that node. The authorizer has checked the path and verb; the rules in `node-rules/` check the object.
 */
import { logPipelines } from '../../api/log-pipelines/types.ts';
import type { Store } from '../../store/types.ts';
import { nodeNameOf } from '../authorization/node-authorizer.ts';
import { forbidden } from '../errors.ts';
import { type Authorizer, identities } from '../types.ts';
import { admitNode } from './node-rules/nodes.ts';
import { admitCsiNode, admitLease, admitSigningRequest, admitSlice } from './node-rules/own-objects.ts';
import { admitPodCertificateRequest } from './node-rules/pod-certificates.ts';
import { admitPod } from './node-rules/pods.ts';
import type { NodeRule } from './node-rules/rule.ts';
import { admitClaim, admitPipelineStatus } from './node-rules/statuses.ts';
import { admitToken } from './node-rules/tokens.ts';
import type { AdmissionPlugin } from './types.ts';

const rules: Readonly<Record<string, NodeRule>> = {
  '/nodes': admitNode,
  '/pods': admitPod,
  '/persistentvolumeclaims': admitClaim,
  '/serviceaccounts': admitToken,
  'certificates.k8s.io/certificatesigningrequests': admitSigningRequest,
  'certificates.k8s.io/podcertificaterequests': admitPodCertificateRequest,
  'coordination.k8s.io/leases': admitLease,
  'storage.k8s.io/csinodes': admitCsiNode,
  'resource.k8s.io/resourceslices': admitSlice,
  [`${logPipelines.group}/${logPipelines.resource}`]: admitPipelineStatus,
};

const grantsNothing: Authorizer = { authorize: () => ({ allowed: false, reason: '' }) };

/** `authorizer` decides whether a node may use token audiences and signers that the pod does not name. */
export function nodeRestriction(store: Pick<Store, 'get'>, authorizer: Authorizer = grantsNothing): AdmissionPlugin {
  return {
    name: 'NodeRestriction',
    treatsAlike: () => true,
    handles: ({ definition, operation }) =>
      operation !== 'CONNECT' && Object.hasOwn(rules, `${definition.group}/${definition.resource}`),
    mutate(request) {
      const { definition, name, user } = request;
      if (!user.name.startsWith(identities.nodeUserPrefix) || !user.groups.includes(identities.nodesGroup)) return;
      const refuse = (why: string): never => {
        throw forbidden(definition, name, why);
      };
      const node = nodeNameOf(user) ?? refuse(`could not determine node from user "${user.name}"`);
      return rules[`${definition.group}/${definition.resource}`]?.({ request, node, store, authorizer, refuse });
    },
  };
}
