/** Server-side printing: objects as a `meta.k8s.io` Table, or only their metadata. */
import type { Cell, ResourceDefinition } from '../definition.ts';
import type { KubernetesObject, ListMeta } from '../types.ts';

/** The part of the object that is included with each row. */
export type IncludeObject = 'Metadata' | 'Object' | 'None';
/** The version of `meta.k8s.io`. Both versions have the same shape. */
export type MetaVersion = 'v1' | 'v1beta1';

export interface TableOptions {
  /** Defaults to `Metadata`. */
  readonly includeObject?: IncludeObject | undefined;
  /** The current wall-clock time, used to compute ages. */
  readonly nowMs: number;
  /** Whether to include the column definitions. A watch sends them only with its first event. Defaults to true. */
  readonly withHeaders?: boolean | undefined;
  /** The metadata of the list, or of the single object. */
  readonly metadata?: ListMeta | undefined;
  readonly version?: MetaVersion | undefined;
}

export interface TableRow {
  readonly cells: readonly Cell[];
  readonly object?: object | undefined;
}

export interface Table {
  readonly kind: 'Table';
  readonly apiVersion: string;
  readonly metadata: ListMeta;
  readonly columnDefinitions: readonly object[];
  readonly rows: readonly TableRow[];
}

/** Builds a table with all columns, including those that only `-o wide` shows. The client filters them by priority. */
export function toTable(
  definition: Pick<ResourceDefinition, 'columns' | 'rowOrder'>,
  objects: readonly KubernetesObject[],
  options: TableOptions,
): Table {
  const { withHeaders = true, version = 'v1' } = options;
  const ordered = definition.rowOrder ? [...objects].sort(definition.rowOrder) : objects;
  return {
    kind: 'Table',
    apiVersion: `meta.k8s.io/${version}`,
    metadata: options.metadata ?? {},
    columnDefinitions: withHeaders
      ? definition.columns.map(({ name, type, format = '', description, priority }) => ({
          name,
          type,
          format,
          description,
          priority,
        }))
      : [],
    rows: ordered.map((object) => toTableRow(definition, object, options)),
  };
}

export function toTableRow(
  definition: Pick<ResourceDefinition, 'columns'>,
  object: KubernetesObject,
  { includeObject = 'Metadata', nowMs, version = 'v1' }: TableOptions,
): TableRow {
  const cells = cellsOf(definition, object, nowMs);
  if (includeObject === 'None') return { cells };
  return { cells, object: includeObject === 'Object' ? object : toPartialObjectMetadata(object, version) };
}

function cellsOf(
  { columns }: Pick<ResourceDefinition, 'columns'>,
  object: KubernetesObject,
  nowMs: number,
): TableRow['cells'] {
  return columns.map((column) => {
    const cell = column.cell(object);
    return typeof cell === 'function' ? cell(nowMs) : cell;
  });
}

export function toPartialObjectMetadata(object: KubernetesObject, version: MetaVersion = 'v1'): KubernetesObject {
  return {
    kind: 'PartialObjectMetadata',
    apiVersion: `meta.k8s.io/${version}`,
    metadata: object.metadata,
  };
}

export function toPartialObjectMetadataList(
  objects: readonly KubernetesObject[],
  metadata: ListMeta,
  version: MetaVersion = 'v1',
): object {
  return {
    kind: 'PartialObjectMetadataList',
    apiVersion: `meta.k8s.io/${version}`,
    metadata,
    items: objects.map((object) => toPartialObjectMetadata(object, version)),
  };
}
