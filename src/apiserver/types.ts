/** The generic path: what REST, gRPC, the dispatcher and the in-process client all call. */
import type { GroupVersionResource } from '../api/types.ts';

export interface UserInfo {
  readonly name: string;
  readonly uid?: string | undefined;
  readonly groups: readonly string[];
  readonly extra?: Readonly<Record<string, readonly string[]>> | undefined;
  /** Of a user who is impersonated under constraints: the verb that allowed it. */
  readonly impersonationConstraint?: string | undefined;
  /** Absent: no revocation concerns this user. */
  readonly credential?: Credential | undefined;
}

/** What a revocation is compared with. Dashboard sessions and registry tokens carry that of their certificate. */
export interface Credential {
  /** The common name of a certificate; for a pod's token, the user name of its node. */
  readonly holder: string;
  readonly issuedMs: number;
  /** Absent for the cluster's own certificates, whose connections outlive a renewal. */
  readonly expiresMs?: number | undefined;
}

/** Who asks, and the bounds of the asking. Travels through every call. */
export interface RequestContext {
  readonly user: UserInfo;
  readonly signal?: AbortSignal | undefined;
  /** Set for leader loops: the write is refused under any other Raft term. */
  readonly fenceTerm?: number | undefined;
  /** The entrance has authorized the whole operation by a rule of its own. Admission still sees `user`. */
  readonly isAuthorized?: boolean | undefined;
  /** Collects `Warning:` headers. */
  readonly warn?: ((message: string) => void) | undefined;
  /** Collects annotations of the request's audit event. */
  readonly annotate?: ((key: string, value: string) => void) | undefined;
  /** How long the request has waited for others. */
  readonly elsewhere?: { ms: number } | undefined;
}

/** What authorization decides on. Verbs are Kubernetes' (get, list, watch, create, update, patch, delete, deletecollection). */
export interface Attributes {
  readonly user: UserInfo;
  readonly verb: string;
  /** Absent for paths that are no resource (`/version`). */
  readonly resource?: GroupVersionResource | undefined;
  readonly subresource?: string | undefined;
  readonly namespace?: string | undefined;
  readonly name?: string | undefined;
  /** Of a list, watch or deletecollection, as sent. */
  readonly fieldSelector?: string | undefined;
  readonly path: string;
}

export type Decision =
  /** `reason`: by what, for reviews. */
  | { readonly allowed: true; readonly reason?: string }
  /** `final`: nobody else is asked. */
  | { readonly allowed: false; readonly reason: string; readonly final?: boolean };

export interface Authorizer {
  authorize(attributes: Attributes): Decision | Promise<Decision>;
}

/** Well-known identities; certificates carry them as common name and organizations. */
export const identities = {
  mastersGroup: 'system:masters',
  nodesGroup: 'system:nodes',
  nodeUserPrefix: 'system:node:',
  /** As whom the leader's loops write that have no user of their own. */
  leaderUser: 'system:trimast-leader',
  /** As whom each controller writes; its name follows, the same as in every Kubernetes. */
  controllerUserPrefix: 'system:serviceaccount:kube-system:',
  /** Organization of a master's own certificate: the only one that may speak on the Raft port. */
  peersOrganization: 'trimast:masters',
  /** Organization of load balancers: they are told who the masters are. */
  loadBalancersGroup: 'trimast:load-balancers',
  masterUserPrefix: 'trimast:master:',
  /** Of the kubeconfig that masters write. */
  administratorUser: 'kubernetes-admin',
  authenticatedGroup: 'system:authenticated',
  unauthenticatedGroup: 'system:unauthenticated',
} as const;
