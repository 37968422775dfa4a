import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { findVersions } from '../api/history.ts';
import { reach } from '../api/persist.ts';
import { may, mayList } from '../api/rights.ts';
import { type EarlierChange, earlierChanges } from '../edit/earlier-changes.ts';
import { Choices } from '../parts/choices.tsx';
import { EditConfirmation } from '../parts/edit-confirmation.tsx';
import { cellText } from '../text/now.ts';
import type { Action, ActionProps } from './action.ts';

export const undo: Action = {
  title: 'Undo',
  isOffered: ({ kind, object: { metadata } }) =>
    mayList(kind, metadata.namespace ?? '') && may('patch', kind, metadata) && kind.id !== 'events',
  Dialog: Undo,
};

/** Reverts one change, and keeps the changes that were made after it. */
function Undo({ kind, object, onClose }: ActionProps) {
  const { name } = object.metadata;
  const found = useSignal<readonly EarlierChange[] | undefined>(undefined);
  const chosen = useSignal<EarlierChange | undefined>(undefined);
  const problem = useSignal('');

  useEffect(() => {
    const ending = new AbortController();
    reach(() => findVersions(kind, object, ending.signal), ending.signal).then(
      (versions) => {
        found.value = earlierChanges(versions);
        chosen.value = found.value[0];
      },
      (error: Error) => {
        problem.value = error.message;
      },
    );
    return () => ending.abort();
  }, []);

  return (
    <EditConfirmation
      kind={kind}
      object={object}
      title={`Undo a change to ${name}`}
      button="Undo"
      change={chosen.value && { base: chosen.value.to, mine: chosen.value.from }}
      done={`Undid the change to ${name}.`}
      onClose={onClose}
    >
      {problem.value && <p class="problem">{problem}</p>}
      {!found.value && !problem.value && <p class="muted">Loading recent changes…</p>}
      {found.value?.length === 0 && <p>There were no changes in the last few minutes.</p>}
      <Choices
        label="Change"
        choices={(found.value ?? []).map((change, index) => ({
          value: change,
          text: index === 0 ? 'Latest change' : `${index + 1} changes ago`,
          hint: [change.atMs && `${cellText({ sinceMs: change.atMs })} ago`, change.by && `by ${change.by}`]
            .filter(Boolean)
            .join(', '),
        }))}
        chosen={chosen.value}
        onChoose={(change) => {
          chosen.value = change;
        }}
      />
    </EditConfirmation>
  );
}
