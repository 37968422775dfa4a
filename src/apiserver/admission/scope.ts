/** Helpers for plugins that handle some operations on one resource. */
import type { KubernetesObject } from '../../api/types.ts';
import type { AdmissionOperation, AdmissionPlugin, AdmissionRequest, AdmissionScope } from './types.ts';

type Named = { readonly group: string; readonly resource: string };

/** Matches the resource in any version, but not its subresources. */
export function concerns(
  resource: Named,
  ...operations: readonly AdmissionOperation[]
): Pick<AdmissionPlugin, 'handles'> {
  return {
    handles: (scope) =>
      isAbout(scope, resource) && scope.subresource === undefined && operations.includes(scope.operation),
  };
}

export function isAbout({ definition }: Pick<AdmissionScope, 'definition'>, { group, resource }: Named): boolean {
  return definition.group === group && definition.resource === resource;
}

/** Returns the request's object. Use it only in plugins that handle operations with an object. */
export function objectOf<T>(request: AdmissionRequest): T {
  return request.object as KubernetesObject as T;
}
