/** The server's tables (`meta.k8s.io/v1`), and their compact form in the browser: 100,000 rows must fit in a tab. */
import { parseDuration } from '../text/duration.ts';

/**
 * `metadata=short` omits labels, annotations and managed fields, which would be most of the bytes. Servers that do not
 * support it still send them.
 */
export const tableAccept = 'application/json;as=Table;g=meta.k8s.io;v=v1;metadata=short';

export interface Column {
  readonly name: string;
  readonly type: string;
  readonly description: string;
  /** 0 means that the column is always shown. */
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

/** A Unix time in milliseconds that is displayed as an age. */
export interface Since {
  readonly sinceMs: number;
}

export type Cell = string | number | Since;

export interface Row {
  /** The sort key, which gives the same order as the server's. */
  readonly key: string;
  readonly namespace: string;
  readonly name: string;
  readonly uid?: string | undefined;
  readonly cells: readonly Cell[];
  /** The row's searchable text, in lower case. */
  readonly text: string;
}

/** The columns in which the server reports an age, relative to the time of its response. */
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
