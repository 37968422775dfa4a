/**
 * Renders table rows with their objects' metadata as JSON text. Clients request the same table repeatedly, so rows are
 * cached, with placeholders for time-dependent cells.
 */
import type { ResourceDefinition, TimedCell } from '../../api/definition.ts';
import type { ObjectMeta } from '../../api/generated/types/meta-v1.ts';
import { splitStored } from '../../api/stored-parts.ts';
import type { MetaVersion } from '../../api/table/table.ts';
import { GenerationalCache } from '../../lib/cache/generational-cache.ts';
import type { ObjectRecord } from '../object-record.ts';

const budgetBytes = 32 * 1024 * 1024;
/** The cache is cleared after this long without a table request. */
const forgetAfterMs = 30_000;

export interface RowForm {
  readonly version: MetaVersion;
  /**
   * If true, only the name, namespace, UID, creation time and owner references are kept. Annotations, labels and
   * managed fields would make up most of a large table.
   */
  readonly isShort: boolean;
}

interface Row extends RowForm {
  readonly definition: ResourceDefinition;
  readonly revision: number;
  /** Alternates text and time-dependent cells, and starts and ends with text. */
  readonly parts: readonly (string | TimedCell)[];
}

const rows = new GenerationalCache<Uint8Array, Row>(budgetBytes);
let forgetting: NodeJS.Timeout | undefined;

export function rowText(
  definition: ResourceDefinition,
  record: ObjectRecord,
  wanted: RowForm | MetaVersion,
  nowMs: number,
): string {
  const form = typeof wanted === 'string' ? { version: wanted, isShort: false } : wanted;
  const { value, revision } = record;
  let row = rows.get(value);
  const { version, isShort } = form;
  const isKnown = row?.definition === definition && row.revision === revision && row.version === version;
  if (!row || !isKnown || row.isShort !== isShort) {
    row = { definition, revision, version, isShort, parts: partsOf(definition, record, form) };
    const characters = row.parts.reduce((sum, part) => sum + (typeof part === 'string' ? part.length : 0), 0);
    rows.set(value, row, characters);
  }
  forgetting = forgetting?.refresh() ?? setTimeout(() => rows.clear(), forgetAfterMs).unref();
  let text = '';
  for (const part of row.parts) text += typeof part === 'string' ? part : JSON.stringify(part(nowMs));
  return text;
}

/** Like `toPartialObjectMetadata`, but for JSON text. */
export function partialObjectText(metadata: string, version: MetaVersion): string {
  return `{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/${version}","metadata":${metadata}}`;
}

function partsOf(definition: ResourceDefinition, record: ObjectRecord, { version, isShort }: RowForm): Row['parts'] {
  const { metadata, object } = splitStored(record.value, record.revision, definition.unshown);
  const parts: (string | TimedCell)[] = [];
  let text = '{"cells":[';
  for (const [index, column] of definition.columns.entries()) {
    if (index > 0) text += ',';
    const cell = column.cell(object);
    if (typeof cell === 'function') {
      parts.push(flat(text), cell);
      text = '';
    } else text += JSON.stringify(cell);
  }
  const shown = isShort ? JSON.stringify(shortMetadata(object.metadata)) : metadata;
  parts.push(flat(`${text}],"object":${partialObjectText(shown, version)}}`));
  return parts;
}

function shortMetadata({ name, namespace, uid, creationTimestamp, ownerReferences }: ObjectMeta = {}): ObjectMeta {
  return { name, namespace, uid, creationTimestamp, ownerReferences };
}

/**
 * Copies the string, because V8 keeps a concatenated string as its parts, and each slice retains its whole source
 * string.
 */
function flat(text: string): string {
  return Buffer.from(text).toString();
}
