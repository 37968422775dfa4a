/**
 * Suggests field names at the caret, while typing or on Ctrl+Space. Tab accepts the highlighted name, and Escape closes
 * the list.
 */
import { useSignal } from '@preact/signals';
import { useId } from 'preact/hooks';
import { type Field, findFields } from '../api/schema.ts';
import { type Place, placeAt } from '../edit/yaml-place.ts';

const maxShown = 8;

interface Offer {
  readonly place: Place;
  readonly fields: readonly Field[];
  readonly line: number;
  readonly column: number;
}

export function useSuggestions() {
  const id = useId();
  const offer = useSignal<Offer | undefined>(undefined);
  const marked = useSignal(0);

  /** With `isAsked`, suggestions appear even before the first letter is typed. */
  async function look(field: HTMLTextAreaElement, isAsked = false): Promise<void> {
    offer.value = undefined;
    const { value, selectionStart: caret } = field;
    const place = placeAt(value, caret);
    if (!place || (place.typed === '' && !isAsked)) return;
    const all = await findFields(place.apiVersion, place.kind, place.path);
    const typed = place.typed.toLowerCase();
    const fields = all
      .filter(({ name }) => name.toLowerCase().startsWith(typed) && name !== place.typed && !place.siblings.has(name))
      .slice(0, maxShown);
    // Drop the result if the user has typed or moved the caret meanwhile.
    if (fields.length === 0 || field.selectionStart !== caret || field.value !== value) return;
    const before = value.slice(0, caret - place.typed.length).split('\n');
    marked.value = 0;
    offer.value = { place, fields, line: before.length, column: before.at(-1)!.length };
  }

  function take(field: HTMLTextAreaElement, { name, type }: Field): void {
    const caret = field.selectionStart;
    field.focus();
    field.setSelectionRange(caret - offer.value!.place.typed.length, caret);
    // execCommand is the only way to edit the text that keeps the browser's undo history.
    document.execCommand('insertText', false, type === 'object' || type === 'array' ? `${name}:` : `${name}: `);
    offer.value = undefined;
  }

  /** Returns whether the suggestions handled the key. */
  function onKey(event: KeyboardEvent, field: HTMLTextAreaElement): boolean {
    if (event.key === ' ' && event.ctrlKey) {
      void look(field, true);
      return true;
    }
    const fields = offer.value?.fields;
    if (!fields) return false;
    const step = event.key === 'ArrowDown' ? 1 : event.key === 'ArrowUp' ? -1 : 0;
    if (step !== 0) marked.value = (marked.value + step + fields.length) % fields.length;
    else if (event.key === 'Tab') take(field, fields[marked.value]!);
    else if (event.key === 'Escape') offer.value = undefined;
    else return false;
    return true;
  }

  const close = () => {
    offer.value = undefined;
  };
  const active = offer.value ? `${id}-${marked.value}` : undefined;
  return { id, offer: offer.value, marked: marked.value, active, look, take, onKey, close };
}

interface SuggestionsProps {
  readonly from: ReturnType<typeof useSuggestions>;
  readonly onTake: (field: Field) => void;
}

/** Shows the list below the caret. The position can be computed because the editor's font is monospaced. */
export function Suggestions({ from: { id, offer, marked }, onTake }: SuggestionsProps) {
  if (!offer) return null;
  const place = { top: `calc(${offer.line} * 1.55em)`, left: `calc(${offer.column}ch + 12px)` };
  return (
    <div id={id} role="listbox" aria-label="Fields" class="suggestions" style={place}>
      {offer.fields.map((field, index) => (
        <div
          key={field.name}
          id={`${id}-${index}`}
          role="option"
          tabIndex={-1}
          aria-selected={index === marked}
          title={field.description}
          onMouseDown={(event) => {
            event.preventDefault();
            onTake(field);
          }}
        >
          {field.name} <span class="muted">{field.type}</span>
        </div>
      ))}
      <p class="muted">{offer.fields[marked]?.description.split(/(?<=\.) /)[0]}</p>
    </div>
  );
}
