import type { LiveTable } from '../api/live-table.ts';

export const connectionLost = 'Connection lost. Showing the last known state while reconnecting.';

/**
 * A status line that shows whether a list is live. Screen readers announce its changes, except for loading progress.
 * With `isQuiet`, nothing is shown while the list is live and complete.
 */
export function TableState({ table, isQuiet = false }: { table: LiveTable; isQuiet?: boolean }) {
  const state = table.state.value;
  const missing = table.missing.value;
  void table.changes.value;
  const count = table.rows.length.toLocaleString('en');
  if (typeof state === 'object') {
    return (
      <p class="state bad" role="status">
        {state.failure}
      </p>
    );
  }
  if (isQuiet && state === 'live' && missing === 0) return null;
  const texts = {
    loading: 'Loading…',
    live: missing > 0 ? `${count} loaded, ${missing.toLocaleString('en')} remaining` : 'Live',
    reconnecting: connectionLost,
  };
  return (
    <p class={`state ${state}`} role={missing > 0 ? undefined : 'status'}>
      {texts[state]}
    </p>
  );
}
