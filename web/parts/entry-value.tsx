/** One key of a ConfigMap or Secret. */
import { useSignal } from '@preact/signals';
import { type Edit, type Entry, fromBase64 } from '../edit/entries.ts';
import { type EntryDraft, isOutdated } from '../edit/entry-drafts.ts';
import { saveFile } from '../logs/save.ts';
import { formatBytes } from '../text/quantity.ts';

interface EntryValueProps {
  readonly name: string;
  /** Undefined if the key does not exist on the server. */
  readonly entry: Entry | undefined;
  readonly draft: EntryDraft | undefined;
  readonly isSecret: boolean;
  /** Undefined if the value is read-only. */
  readonly onEdit: ((edit: Edit) => void) | undefined;
  readonly onReset: () => void;
}

const maxLines = 20;

export function EntryValue({ name, entry, draft, isSecret, onEdit, onReset }: EntryValueProps) {
  const isShown = useSignal(!isSecret);
  const edit = draft?.edit;
  const isHidden = !isShown.value && entry !== undefined;
  const isRemoved = draft !== undefined && !edit;
  const isText = edit ? 'text' in edit : entry?.text !== undefined;
  const text = edit && 'text' in edit ? edit.text : isHidden ? '' : (entry?.text ?? '');
  const size = draft ? (entry ? 'changed' : 'new') : formatBytes(entry?.bytes ?? 0);

  /**
   * Handles typing, and drops the edit if the text is back to the stored value. A hidden value is shown as an empty
   * field, so emptying that field drops the edit instead of erasing the value.
   */
  function type(next: string): void {
    if (next === (isHidden ? '' : entry?.text)) onReset();
    else onEdit?.({ text: next });
  }

  async function upload(event: Event & { readonly currentTarget: HTMLInputElement }): Promise<void> {
    const [file] = event.currentTarget.files ?? [];
    if (file) onEdit?.({ bytes: new Uint8Array(await file.arrayBuffer()) });
  }

  const button = (title: string, onClick: () => void) => (
    <button type="button" aria-label={`${title} ${name}`} onClick={onClick}>
      {title}
    </button>
  );
  return (
    <div class="entry">
      <div class="toolbar">
        <strong>{name}</strong>
        <span class="muted">{isRemoved ? 'will be removed' : `${isText ? '' : 'binary, '}${size}`}</span>
        <span class="buttons">
          {isSecret && isText && !draft && button(isHidden ? 'Show' : 'Hide', () => (isShown.value = isHidden))}
          {!isText && !draft && entry && button('Download', () => saveFile(name, new Blob([fromBase64(entry.raw)])))}
          {draft && button('Reset', onReset)}
          {onEdit && !isRemoved && button('Remove', () => (entry ? onEdit(undefined) : onReset()))}
        </span>
      </div>
      {isText && !isRemoved && (
        <textarea
          aria-label={name}
          spellcheck={false}
          autocapitalize="off"
          readOnly={!onEdit}
          rows={Math.min(maxLines, text.split('\n').length)}
          placeholder={isHidden ? (onEdit ? 'Hidden. Type to replace the value.' : 'Hidden') : ''}
          value={text}
          onInput={(event) => type(event.currentTarget.value)}
        />
      )}
      {!isText && !isRemoved && onEdit && (
        <input type="file" aria-label={`Replace ${name} with a file`} onChange={upload} />
      )}
      {draft && isOutdated(draft, entry) && (
        <p class="bad" role="alert">
          Someone else {entry ? 'changed' : 'removed'} this key after you started editing it.
        </p>
      )}
    </div>
  );
}
