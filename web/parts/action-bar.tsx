/** All object actions. They are loaded when the first action bar mounts, to keep them out of the initial bundle. */
import { signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { Action, Target } from '../actions/action.ts';
import { persist } from '../api/persist.ts';

const actions = signal<readonly Action[]>([]);

/** The actions of the currently open object, for the command palette. */
export const offeredActions = signal<readonly { readonly title: string; readonly open: () => void }[]>([]);

export function ActionBar({ kind, object }: Target) {
  const open = useSignal<Action | undefined>(undefined);
  const offered = actions.value.filter((action) => action.isOffered({ kind, object }));
  const titles = offered.map(({ title }) => title).join();

  useEffect(() => {
    if (actions.value.length > 0) return;
    void persist(() => import('../actions/all.ts')).then((all) => {
      actions.value = all.actions;
    });
  }, []);

  useEffect(() => {
    offeredActions.value = offered.map((action) => ({ title: action.title, open: () => show(action) }));
    return () => {
      offeredActions.value = [];
    };
  }, [titles]);

  function show(action: Action | undefined): void {
    open.value = action;
  }

  const Dialog = open.value?.Dialog;
  return (
    <>
      {offered.length > 0 && (
        <fieldset class="actions" aria-label="Actions">
          {offered.map((action) => (
            <button key={action.title} type="button" onClick={() => show(action)}>
              {action.title}
            </button>
          ))}
        </fieldset>
      )}
      {Dialog && <Dialog kind={kind} object={object} onClose={() => show(undefined)} />}
    </>
  );
}
