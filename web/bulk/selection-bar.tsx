/** The bar of actions for the selected rows. It appears below the list, so the rows do not move. */
import { useSignal } from '@preact/signals';
import type { Kind } from '../api/kinds.ts';
import type { Row } from '../api/table.ts';
import { Lazy } from '../parts/lazy.tsx';
import type { BulkAction } from './bulk-actions.ts';
import { maxSelected } from './selection.ts';
import type { RowSelection } from './use-selection.ts';

const load = async () => (await import('./bulk-dialog.tsx')).BulkDialog;

interface SelectionBarProps {
  readonly kind: Kind;
  readonly actions: readonly BulkAction[];
  readonly selection: RowSelection;
  /** Moves the focus back to the list when the focused button disappears. */
  readonly onLeave: () => void;
}

export function SelectionBar({ kind, actions, selection, onLeave }: SelectionBarProps) {
  const open = useSignal<{ readonly action: BulkAction; readonly rows: readonly Row[] } | undefined>(undefined);
  const { rows } = selection;
  const thenLeave = (step: () => void) => () => {
    step();
    onLeave();
  };

  function onClose(isComplete: boolean): void {
    open.value = undefined;
    if (isComplete) selection.clear();
    if (isComplete || rows.length === 0) onLeave();
  }

  return (
    <>
      {rows.length > 0 && (
        <fieldset class="actions selection-bar" aria-label="Actions for the selection">
          <strong role="status">
            {rows.length} selected{rows.length === maxSelected && ' (the maximum)'}
          </strong>
          {actions.map((action) => (
            <button key={action.title} type="button" onClick={() => (open.value = { action, rows })}>
              {action.title}
            </button>
          ))}
          <span class="buttons">
            {!selection.isFull && (
              <button type="button" onClick={thenLeave(selection.selectAll)}>
                Select all
              </button>
            )}
            <button type="button" onClick={thenLeave(selection.clear)}>
              Clear selection
            </button>
          </span>
        </fieldset>
      )}
      {open.value && <Lazy load={load} props={{ kind, ...open.value, onClose }} />}
    </>
  );
}
