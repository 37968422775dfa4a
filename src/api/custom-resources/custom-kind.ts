/** The properties and behavior specific to one version of a kind that a CustomResourceDefinition declares. */
import type { FieldType } from '../managed-fields/field-type.ts';
import type { Decoded } from '../schema/decode.ts';
import type { Schema } from '../schema/schema.ts';
import type { KubernetesObject } from '../types.ts';
import type { StructuralSchema } from './schema/schema.ts';

/** Converts objects to `apiVersion`, preserving their order. */
export type ConvertObjects = (
  objects: readonly KubernetesObject[],
  apiVersion: string,
) => Promise<readonly KubernetesObject[]>;

/** The field paths of the scale subresource. */
export interface ScalePaths {
  readonly specReplicas: readonly string[];
  readonly statusReplicas: readonly string[];
  /** The path of the serialized label selector. */
  readonly labelSelector: readonly string[] | undefined;
}

export interface CustomKind {
  /** The name of the CustomResourceDefinition. */
  readonly definitionName: string;
  readonly schema: StructuralSchema;
  /** The `apiVersion` in which objects are stored. */
  readonly storageVersion: string;
  /** Calls the conversion webhook. Absent if the CRD has none, in which case versions differ only in `apiVersion`. */
  readonly convert?: ConvertObjects | undefined;
  readonly scale: ScalePaths | undefined;
  /** Whether the CustomResourceDefinition is being deleted, in which case new objects are rejected. */
  readonly terminating: boolean;
  /** Aborts when this version is no longer served or its definition changes, so that in-flight requests are ended. */
  readonly ended: AbortSignal;
  fieldType(): FieldType;
  /** Returns the schema as published in OpenAPI v2 or v3. */
  openApi(version: 2 | 3): Schema;
  /** Decodes parsed JSON. Unknown fields are dropped and reported. @throws DecodeError */
  decode(value: unknown): Decoded;
  /**
   * Prunes unknown fields, drops nulls that the schema does not allow, and applies defaults, in place. Used when an
   * object is read.
   */
  normalize(object: KubernetesObject): void;
}
