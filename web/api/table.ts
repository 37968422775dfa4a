/** Tables as the server makes them (`meta.k8s.io/v1`), and what is kept of them: 100,000 rows have to fit into a tab. */
import { parseDuration } from '../text/duration.ts';

/** Labels, annotations and who manages which field would be most of the bytes. Servers that do not know `metadata=short` send them. */
export const tableAccept = 'application/json;as=Table;g=meta.k8s.io;v=v1;metadata=short';

export interface Column {
  readonly name: string;
  readonly type: string;
  readonly description: string;
  /** 0: always worth its place. */
  readonly priority: number;
}

export interface Metadata {
  readonly name: string;
  readonly namespace?: string;
  readonly uid?: string;
  readonly resourceVersion?: string;
  readonly creationTimestamp?: string;
  readonly ownerReferences?: readonly { readonly uid: string }[];
}

export interface Table {
  readonly metadata?: {
    readonly resourceVersion?: string;
    readonly continue?: string;
    readonly remainingItemCount?: number;
  };
  readonly columnDefinitions?: readonly Column[];
  readonly rows?: readonly { readonly cells: readonly unknown[]; readonly object: { readonly metadata: Metadata } }[];
}

/** A moment, in milliseconds since 1970, that is shown as the time since then. */
export interface Since {
  readonly sinceMs: number;
}

export type Cell = string | number | Since;

export interface Row {
  /** Rows are in this order, which is the server's. */
  readonly key: string;
  readonly namespace: string;
  readonly name: string;
  readonly uid?: string | undefined;
  readonly cells: readonly Cell[];
  /** All that can be searched for, in lower case. */
  readonly text: string;
}

/** Columns of which the server says how long ago something was, as of the moment of its answer. */
const timed = /^(Age|(First|Last) Seen|Last Schedule)$/;

export function keyOf({ namespace, name }: Pick<Metadata, 'namespace' | 'name'>): string {
  return namespace ? `${namespace}/${name}` : name;
}

export function readRow(columns: readonly Column[], cells: readonly unknown[], metadata: Metadata, nowMs: number): Row {
  const { name, namespace = '', creationTimestamp } = metadata;
  const read = cells.map((cell, index): Cell => {
    const column = columns[index]?.name ?? '';
    if (column === 'Age' && creationTimestamp) return { sinceMs: Date.parse(creationTimestamp) };
    const agoMs = timed.test(column) ? parseDuration(String(cell)) : undefined;
    if (agoMs !== undefined) return { sinceMs: nowMs - agoMs };
    return typeof cell === 'number' ? cell : textOf(cell);
  });
  const key = keyOf(metadata);
  const searched = [key, ...read.filter((cell) => typeof cell === 'string' && cell !== name)].join('\n');
  return { key, namespace, name, uid: metadata.uid, cells: read, text: searched.toLowerCase() };
}

function textOf(cell: unknown): string {
  if (cell === null || cell === undefined) return '';
  return typeof cell === 'object' ? JSON.stringify(cell) : String(cell);
}
