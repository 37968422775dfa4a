/**
 * Sets the default class on claims and Ingresses that name none. If several classes are marked as default, the newest
 * is used.
 */
import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import type { Ingress } from '../../api/generated/types/networking-v1.ts';
import { defaultOf, defaultStorageClassOf } from '../../api/meta/default-class.ts';
import type { Store } from '../../store/types.ts';
import { concerns, objectOf } from './scope.ts';
import { objectsOf } from './stored-objects.ts';
import type { AdmissionPlugin } from './types.ts';

const storageClasses = { group: 'storage.k8s.io', resource: 'storageclasses' };
const claimAnnotation = 'volume.beta.kubernetes.io/storage-class';
const ingressClasses = { group: 'networking.k8s.io', resource: 'ingressclasses' };
const ingressAnnotations = ['ingressclass.kubernetes.io/is-default-class'];
const ingressClassAnnotation = 'kubernetes.io/ingress.class';

export function defaultStorageClass(store: Pick<Store, 'range'>): AdmissionPlugin {
  return {
    name: 'DefaultStorageClass',
    ...concerns({ group: '', resource: 'persistentvolumeclaims' }, 'CREATE'),
    mutate(request) {
      const { metadata, spec } = objectOf<PersistentVolumeClaim>(request);
      if (!spec || spec.storageClassName !== undefined || metadata?.annotations?.[claimAnnotation] !== undefined)
        return;
      const name = defaultStorageClassOf(objectsOf(store, storageClasses));
      if (name !== undefined) spec.storageClassName = name;
    },
  };
}

export function defaultIngressClass(store: Pick<Store, 'range'>): AdmissionPlugin {
  return {
    name: 'DefaultIngressClass',
    ...concerns({ group: 'networking.k8s.io', resource: 'ingresses' }, 'CREATE'),
    mutate(request) {
      const { metadata, spec } = objectOf<Ingress>(request);
      if (!spec || spec.ingressClassName !== undefined) return;
      if (metadata?.annotations?.[ingressClassAnnotation] !== undefined) return;
      const name = defaultOf(objectsOf(store, ingressClasses), ingressAnnotations);
      if (name !== undefined) spec.ingressClassName = name;
    },
  };
}

/** @deprecated Use src/api/meta/default-class.ts. */
export { defaultOf } from '../../api/meta/default-class.ts';
