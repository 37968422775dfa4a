/** The data of a ConfigMap or Secret, key by key. A secret value can be replaced without showing it. */
import { useSignal } from '@preact/signals';
import type { Target } from '../actions/action.ts';
import { may } from '../api/rights.ts';
import { draftKey, drafts } from '../drafts/drafts.ts';
import { type Edit, entriesOf } from '../edit/entries.ts';
import { changeOfDrafts, type EntryDraft, withDraft } from '../edit/entry-drafts.ts';
import type { OwnChange } from '../edit/own-change.ts';
import { EditConfirmation } from './edit-confirmation.tsx';
import { EntryValue } from './entry-value.tsx';

export function Entries({ kind, object }: Target) {
  const isSecret = kind.id === 'secrets';
  const key = draftKey({ kind, object });
  const edits = drafts().get<readonly EntryDraft[]>(key) ?? [];
  const change = useSignal<OwnChange | undefined>(undefined);
  const isImmutable = Object(object).immutable === true;
  const mayEdit = may('patch', kind, object.metadata) && !isImmutable;
  const entries = new Map(entriesOf(object, isSecret).map((entry) => [entry.key, entry]));
  const names = [...new Set([...entries.keys(), ...edits.map((draft) => draft.key)])];

  function keep(next: readonly EntryDraft[]): void {
    const isMemoryOnly = isSecret || next.some(({ edit }) => edit && 'bytes' in edit);
    drafts().set(key, next.length > 0 ? next : undefined, { isMemoryOnly });
  }

  const edit = (name: string, value: Edit) => keep(withDraft(edits, name, value, entries.get(name)));

  return (
    <section class="card entries">
      <h2>Data</h2>
      {isImmutable && <p class="muted">This {kind.kind} is immutable. To change its data, delete and recreate it.</p>}
      {names.length === 0 && <p class="muted">No keys.</p>}
      {names.map((name) => (
        <EntryValue
          key={name}
          name={name}
          entry={entries.get(name)}
          draft={edits.find((draft) => draft.key === name)}
          isSecret={isSecret}
          onEdit={mayEdit ? (next) => edit(name, next) : undefined}
          onReset={() => keep(edits.filter((draft) => draft.key !== name))}
        />
      ))}
      {mayEdit && (
        <div class="buttons">
          <NewKey taken={names} onAdd={(name) => edit(name, { text: '' })} />
          <button
            type="button"
            class="primary"
            disabled={edits.length === 0}
            onClick={() => (change.value = changeOfDrafts(object, isSecret, edits))}
          >
            Save
          </button>
        </div>
      )}
      {change.value && (
        <EditConfirmation
          kind={kind}
          object={object}
          title={`Save ${object.metadata.name}`}
          button="Save"
          change={change.value}
          done={`Saved ${object.metadata.name}.`}
          onDone={() => keep([])}
          onClose={() => (change.value = undefined)}
        >
          <p>
            Volumes that mount this data are updated automatically. Pods that read it through environment variables or
            subPath mounts must be restarted.
          </p>
        </EditConfirmation>
      )}
    </section>
  );
}

function NewKey({ taken, onAdd }: { taken: readonly string[]; onAdd: (name: string) => void }) {
  const name = useSignal('');
  const isTaken = taken.includes(name.value);

  function add(event: Event): void {
    event.preventDefault();
    onAdd(name.value);
    name.value = '';
  }

  return (
    <form onSubmit={add}>
      <input
        type="text"
        aria-label="New key"
        placeholder="New key"
        required
        pattern="[\-._a-zA-Z0-9]+"
        value={name}
        onInput={(event) => (name.value = event.currentTarget.value)}
      />
      <button type="submit" disabled={isTaken}>
        Add
      </button>
      <span class="bad" role="status">
        {isTaken && 'This key already exists.'}
      </span>
    </form>
  );
}
