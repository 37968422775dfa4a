/** Converts between the versions of one kind, because managers may use different versions. */
import type { KubernetesObject } from '../types.ts';
import type { FieldType } from './field-type.ts';

export interface VersionedObject {
  readonly object: KubernetesObject;
  readonly type: FieldType;
}

export interface Versions {
  /** Converts a stored object to the request's version. */
  current(stored: KubernetesObject): VersionedObject;
  /**
   * Converts a stored object to `apiVersion`. Returns undefined unless that is a served version or the storage version
   * of the resource.
   */
  convert(stored: KubernetesObject, apiVersion: string): VersionedObject | undefined;
  /** Converts an object in `apiVersion` back to its stored form. */
  toStored(object: KubernetesObject, apiVersion: string): KubernetesObject;
}
