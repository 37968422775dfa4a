/** Kinds and values that a master of Kubernetes 1.35 does not know, would not enforce, or would refuse. */
import type { Ingress } from '../../../api/generated/types/networking-v1.ts';
import { dns1035Label } from '../../../api/meta/names.ts';
import type { KubernetesObject } from '../../../api/types.ts';

/** Returns a description of each value in the object that an older master does not support, for an error message. */
export type NewValues = (object: KubernetesObject) => string[];

const wholeKind: NewValues = () => ['this kind'];

const newValues: Readonly<Record<string, NewValues>> = {
  'certificates.k8s.io/clustertrustbundles': wholeKind,
  'certificates.k8s.io/podcertificaterequests': wholeKind,
  'resource.k8s.io/devicetaintrules': wholeKind,
  'storagemigration.k8s.io/storageversionmigrations': wholeKind,
  '/services': ({ metadata }) => relaxedServiceNames([metadata?.name]),
  'networking.k8s.io/ingresses': (object) => {
    const { defaultBackend, rules = [] } = (object as Ingress).spec ?? {};
    const backends = [defaultBackend, ...rules.flatMap(({ http }) => http?.paths ?? []).map(({ backend }) => backend)];
    return relaxedServiceNames(backends.map((backend) => backend?.service?.name));
  },
};

/** An older master enforces these resources only if it serves their `v1beta1` API. */
const mutatingPolicies = [
  'admissionregistration.k8s.io/mutatingadmissionpolicies',
  'admissionregistration.k8s.io/mutatingadmissionpolicybindings',
];

export function newValuesOf(
  { group, resource }: { readonly group: string; readonly resource: string },
  servesBetaPolicies: boolean,
): NewValues | undefined {
  const key = `${group}/${resource}`;
  if (mutatingPolicies.includes(key)) return servesBetaPolicies ? undefined : wholeKind;
  return newValues[key];
}

function relaxedServiceNames(names: readonly (string | undefined)[]): string[] {
  return names.filter((name) => name && dns1035Label(name)).map((name) => `the Service name "${name}"`);
}
