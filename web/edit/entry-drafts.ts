/** Unsaved edits of ConfigMap and Secret keys. Each remembers the value it started from, to detect concurrent edits. */
import type { KubernetesObject } from '../api/object.ts';
import { type Edit, type Entry, toBase64, withEdits } from './entries.ts';
import { editable, type OwnChange } from './own-change.ts';
import { isRecord } from './values.ts';

export interface EntryDraft {
  readonly key: string;
  /** Absent if the key is to be removed. */
  readonly edit?: Edit;
  /** The value at the first edit. Absent if the key did not exist. */
  readonly original?: Pick<Entry, 'field' | 'raw'> | undefined;
}

/** `current` is the value on screen. It becomes the original only at the first edit of that key. */
export function withDraft(
  drafts: readonly EntryDraft[],
  key: string,
  edit: Edit,
  current: Entry | undefined,
): EntryDraft[] {
  if (drafts.some((draft) => draft.key === key))
    return drafts.map((draft) => (draft.key === key ? { ...draft, edit } : draft));
  return [...drafts, { key, edit, original: current && { field: current.field, raw: current.raw } }];
}

export function isOutdated({ original }: EntryDraft, current: Entry | undefined): boolean {
  return original?.raw !== current?.raw || original?.field !== current?.field;
}

export function changeOfDrafts(object: KubernetesObject, isSecret: boolean, drafts: readonly EntryDraft[]): OwnChange {
  const base = { ...withEdits(editable(object), isSecret, new Map(drafts.map(({ key }) => [key, undefined]))) };
  for (const { key, original } of drafts) {
    if (!original) continue;
    Object.assign(base, { [original.field]: { ...Object(base)[original.field], [key]: original.raw } });
  }
  return { base, mine: withEdits(base, isSecret, new Map(drafts.map(({ key, edit }) => [key, edit]))) };
}

/** Moves a Secret's `stringData` into `data`, as the server would, so that conflicts on those keys are detected. */
export function withoutStringData(secret: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  const { stringData, ...rest } = secret;
  if (!isRecord(stringData) || Object.values(stringData).some((value) => typeof value !== 'string')) return secret;
  const encode = (text: unknown) => toBase64(new TextEncoder().encode(text as string));
  const added = Object.entries(stringData).map(([key, text]) => [key, encode(text)]);
  return { ...rest, data: { ...Object(rest.data), ...Object.fromEntries(added) } };
}
