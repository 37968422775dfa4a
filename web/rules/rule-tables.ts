/** The rules of Ingresses, NetworkPolicies, roles and role bindings as tables. Pure. */
import type { KubernetesObject, LabelSelector } from '../api/object.ts';
import { formatSelector } from '../text/related.ts';

/** A cell that links to another object. */
export interface Link {
  readonly text: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

export interface RuleTable {
  readonly title: string;
  readonly note?: string | undefined;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly (string | Link)[])[];
  /** Shown instead of an empty table. */
  readonly empty: string;
}

const rbac = 'rbac.authorization.k8s.io';

export function ruleTablesOf(kind: string, object: KubernetesObject): RuleTable[] {
  const { namespace = '' } = object.metadata;
  switch (kind) {
    case 'ingresses.networking.k8s.io':
      return ingressTables(Object(object.spec), namespace);
    case 'networkpolicies.networking.k8s.io':
      return policyTables(Object(object.spec));
    case `roles.${rbac}`:
    case `clusterroles.${rbac}`:
      return [roleTable(Object(object))];
    case `rolebindings.${rbac}`:
    case `clusterrolebindings.${rbac}`:
      return [bindingTable(Object(object), namespace)];
    default:
      return [];
  }
}

interface Backend {
  readonly service?: { readonly name: string; readonly port?: { readonly name?: string; readonly number?: number } };
  readonly resource?: { readonly kind: string; readonly name: string };
}

interface IngressSpec {
  readonly defaultBackend?: Backend;
  readonly rules?: readonly {
    readonly host?: string;
    readonly http?: { readonly paths: readonly { path?: string; pathType?: string; backend: Backend }[] };
  }[];
  readonly tls?: readonly { readonly hosts?: readonly string[]; readonly secretName?: string }[];
}

function ingressTables({ rules = [], tls = [], defaultBackend }: IngressSpec, namespace: string): RuleTable[] {
  const cellOf = ({ service, resource }: Backend): string | Link => {
    if (!service) return `${resource?.kind} ${resource?.name}`;
    const { name, port } = service;
    return { text: `${name}:${port?.name ?? port?.number}`, kind: 'services', namespace, name };
  };
  const paths = rules.flatMap(({ host = '*', http }) =>
    http
      ? http.paths.map(({ path = '/', pathType = '', backend }) => [host, path, pathType, cellOf(backend)])
      : [[host, '*', '', 'default backend']],
  );
  const rows = defaultBackend ? [...paths, ['*', '*', 'Default backend', cellOf(defaultBackend)]] : paths;
  const certificates = tls.map(({ hosts = ['*'], secretName: name }) => [
    hosts.join(', '),
    name ? { text: name, kind: 'secrets', namespace, name } : 'default certificate',
  ]);
  return [
    { title: 'Rules', columns: ['Host', 'Path', 'Path type', 'Backend'], rows, empty: 'No rules.' },
    ...(tls.length > 0 ? [{ title: 'TLS', columns: ['Hosts', 'Secret'], rows: certificates, empty: '' }] : []),
  ];
}

interface Peer {
  readonly podSelector?: LabelSelector;
  readonly namespaceSelector?: LabelSelector;
  readonly ipBlock?: { readonly cidr: string; readonly except?: readonly string[] };
}

interface PolicyRule {
  readonly from?: readonly Peer[];
  readonly to?: readonly Peer[];
  readonly ports?: readonly {
    readonly port?: number | string;
    readonly endPort?: number;
    readonly protocol?: string;
  }[];
}

interface PolicySpec {
  readonly policyTypes?: readonly string[];
  readonly ingress?: readonly PolicyRule[];
  readonly egress?: readonly PolicyRule[];
}

function policyTables({ policyTypes = [], ingress = [], egress = [] }: PolicySpec): RuleTable[] {
  const rowOf = ({ from, to, ports = [] }: PolicyRule) => [
    (from ?? to ?? []).map(describePeer).join('\n') || 'anywhere',
    ports
      .map(({ port = 'all', endPort, protocol = 'TCP' }) => `${port}${endPort ? `-${endPort}` : ''}/${protocol}`)
      .join(', ') || 'all',
  ];
  return policyTypes.map((type) => ({
    title: `${type} rules`,
    columns: [type === 'Ingress' ? 'Allow from' : 'Allow to', 'Ports'],
    rows: (type === 'Ingress' ? ingress : egress).map(rowOf),
    empty: `This policy allows no ${type.toLowerCase()} traffic.`,
  }));
}

function describePeer({ podSelector, namespaceSelector, ipBlock }: Peer): string {
  if (ipBlock) return ipBlock.except?.length ? `${ipBlock.cidr} except ${ipBlock.except.join(', ')}` : ipBlock.cidr;
  const select = (noun: string, selector?: LabelSelector) => {
    const labels = formatSelector(selector);
    return labels ? `${noun} with ${labels}` : `all ${noun}`;
  };
  return `${select('pods', podSelector)} in ${namespaceSelector ? select('namespaces', namespaceSelector) : 'this namespace'}`;
}

type RoleRule = Readonly<
  Partial<Record<'apiGroups' | 'resources' | 'resourceNames' | 'nonResourceURLs' | 'verbs', string[]>>
>;

function roleTable({ rules, aggregationRule }: { rules?: RoleRule[] | null; aggregationRule?: object }): RuleTable {
  return {
    title: 'Rules',
    note: aggregationRule && 'These rules are aggregated from other ClusterRoles.',
    columns: ['API groups', 'Resources or URLs', 'Resource names', 'Verbs'],
    rows: (rules ?? []).map(
      ({ apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [], verbs = [] }) => [
        apiGroups.map((group) => group || 'core').join(', '),
        [...resources, ...nonResourceURLs].join(', '),
        resourceNames.join(', ') || (resources.length > 0 ? 'all' : ''),
        verbs.join(', '),
      ],
    ),
    empty: 'This role grants no permissions.',
  };
}

interface Reference {
  readonly kind: string;
  readonly name: string;
  readonly namespace?: string;
}

function bindingTable({ roleRef, subjects }: { roleRef: Reference; subjects?: Reference[] }, own: string): RuleTable {
  const role: Link = {
    text: `${roleRef.kind} ${roleRef.name}`,
    kind: `${roleRef.kind.toLowerCase()}s.${rbac}`,
    namespace: roleRef.kind === 'Role' ? own : '',
    name: roleRef.name,
  };
  return {
    title: 'Subjects',
    columns: ['Kind', 'Name', 'Role'],
    rows: (subjects ?? []).map(({ kind, name, namespace = own }) => [
      kind,
      kind === 'ServiceAccount' ? { text: `${namespace}/${name}`, kind: 'serviceaccounts', namespace, name } : name,
      role,
    ]),
    empty: 'This binding has no subjects.',
  };
}
