/**
 * Enumerates the cells of the authorization table: one cell per verb and resource or URL to check. The order is the
 * same for recording and for comparison. The functions have no side effects.
 */

export type TableResource = readonly [group: string, resourceAndSubresource: string];
export type PolicyKind = 'clusterroles' | 'clusterrolebindings' | 'roles' | 'rolebindings';

export interface Subject {
  readonly user: string;
  readonly groups: readonly string[];
  /** The namespaces to check, in addition to the cluster scope. */
  readonly namespaces?: readonly string[];
}

export interface Cell {
  readonly verb: string;
  readonly group: string;
  readonly resource: string;
  readonly subresource?: string;
  readonly namespace?: string;
}

export interface UrlCell {
  readonly verb: string;
  readonly url: string;
}

/** An access review that is recorded in full, with its result. */
export interface Explicit {
  readonly ask: {
    readonly subject: Subject;
    readonly verb: string;
    readonly url?: string;
    readonly group?: string;
    readonly version?: string;
    readonly resource?: string;
    readonly subresource?: string;
    readonly namespace?: string;
    readonly name?: string;
    readonly fieldSelector?: object;
    readonly labelSelector?: object;
  };
  readonly status: {
    readonly allowed: boolean;
    readonly denied?: boolean;
    readonly reason?: string;
    readonly evaluationError?: string;
  };
}

export interface AuthorizationTable {
  readonly version: string;
  readonly resources: readonly TableResource[];
  readonly subjects: readonly Subject[];
  /** For each subject, the decisions for its cells, encoded by {@link packBits}. */
  readonly answers: readonly string[];
  readonly explicit: readonly Explicit[];
  // biome-ignore lint/suspicious/noExplicitAny: objects of four kinds
  readonly policy: Readonly<Record<PolicyKind, any[]>>;
}

const verbs = ['get', 'list', 'watch', 'create', 'update', 'patch', 'delete', 'deletecollection'];

/**
 * Combinations to check in addition to the standard verbs on each served resource, such as special verbs and resources
 * that discovery does not list.
 */
const special: readonly (readonly [verb: string, group: string, resource: string])[] = [
  ['bind', 'rbac.authorization.k8s.io', 'roles'],
  ['bind', 'rbac.authorization.k8s.io', 'clusterroles'],
  ['escalate', 'rbac.authorization.k8s.io', 'roles'],
  ['escalate', 'rbac.authorization.k8s.io', 'clusterroles'],
  ['impersonate', '', 'users'],
  ['impersonate', '', 'groups'],
  ['impersonate', '', 'serviceaccounts'],
  ['impersonate', 'authentication.k8s.io', 'userextras'],
  ['impersonate', 'authentication.k8s.io', 'uids'],
  ['approve', 'certificates.k8s.io', 'signers'],
  ['sign', 'certificates.k8s.io', 'signers'],
  ['attest', 'certificates.k8s.io', 'signers'],
  ['request-serviceaccounts-token-audience', '', 'x'],
  ['use', 'policy', 'podsecuritypolicies'],
  ['get', 'metrics.k8s.io', 'pods'],
  ['list', 'metrics.k8s.io', 'nodes'],
  ['get', 'custom.metrics.k8s.io', 'x'],
  ['get', 'example.com', 'things'],
  ['*', '*', '*'],
  ['get', '', 'nodes/metrics'],
  ['create', '', 'nodes/metrics'],
  ['get', '', 'nodes/stats'],
  ['get', '', 'nodes/log'],
  ['get', '', 'nodes/spec'],
  ['get', '', 'nodes/healthz'],
  ['get', '', 'nodes/pods'],
  ['get', '', 'nodes/configz'],
  ['approve', 'certificates.k8s.io', 'certificatesigningrequests/nodeclient'],
  ['create', 'certificates.k8s.io', 'certificatesigningrequests/nodeclient'],
  ['create', 'certificates.k8s.io', 'certificatesigningrequests/selfnodeclient'],
  ['list', 'apps', 'x/scale'],
];

const urls = [
  '/',
  '/api',
  '/api/',
  '/api/v1',
  '/apis',
  '/apis/apps',
  '/healthz',
  '/healthz/x',
  '/livez',
  '/livez/x',
  '/readyz',
  '/readyz/x',
  '/version',
  '/version/',
  '/version/x',
  '/openapi',
  '/openapi/v2',
  '/openapi/v3/api/v1',
  '/metrics',
  '/metrics/slis',
  '/logs',
  '/debug/pprof',
  '/configz',
  '/statusz',
  '/flagz',
  '/.well-known',
  '/.well-known/openid-configuration',
  '/.well-known/openid-configuration/',
  '/openid/v1/jwks',
  '/openid/v1/jwks/',
  '/x',
  '*',
];

export function cellsOf(resources: readonly TableResource[], subject: Subject): (Cell | UrlCell)[] {
  const cells: (Cell | UrlCell)[] = [];
  for (const namespace of [undefined, ...(subject.namespaces ?? [])]) {
    for (const [group, name] of resources) {
      for (const verb of verbs) cells.push(cellOf(verb, group, name, namespace));
    }
    for (const [verb, group, name] of special) cells.push(cellOf(verb, group, name, namespace));
  }
  for (const url of urls) for (const verb of ['get', 'post', 'put', 'delete']) cells.push({ verb, url });
  return cells;
}

function cellOf(verb: string, group: string, name: string, namespace: string | undefined): Cell {
  const [resource = '', subresource] = name.split('/');
  return { verb, group, resource, ...(subresource && { subresource }), ...(namespace && { namespace }) };
}

/** Packs the bits into bytes, lowest bit first, and encodes them as Base64. */
export function packBits(bits: readonly boolean[]): string {
  const bytes = Buffer.alloc(Math.ceil(bits.length / 8));
  for (const [index, bit] of bits.entries()) if (bit) bytes[index >> 3]! |= 1 << (index & 7);
  return bytes.toString('base64');
}

export function unpackBits(packed: string, count: number): boolean[] {
  const bytes = Buffer.from(packed, 'base64');
  return Array.from({ length: count }, (_, index) => ((bytes[index >> 3] ?? 0) & (1 << (index & 7))) !== 0);
}
