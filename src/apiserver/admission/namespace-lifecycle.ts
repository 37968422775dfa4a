/**
 * Prevents deletion of the namespaces in `immortalNamespaces`. Unlike in Kubernetes, it is the create handler, not this
 * plugin, that checks that a namespace exists and is not terminating.
 */

import { resources } from '../../api/types.ts';
import { forbidden } from '../errors.ts';
import { concerns } from './scope.ts';
import type { AdmissionPlugin } from './types.ts';

export const immortalNamespaces: readonly string[] = ['default', 'kube-system', 'kube-public'];

export const namespaceLifecycle: AdmissionPlugin = {
  name: 'NamespaceLifecycle',
  ...concerns(resources.namespaces, 'DELETE'),
  mutate({ definition, name }) {
    if (immortalNamespaces.includes(name)) throw forbidden(definition, name, 'this namespace may not be deleted');
  },
};
