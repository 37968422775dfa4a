import { type Signal, useSignal } from '@preact/signals';
import { connectionLost } from '../parts/table-state.tsx';
import { beginnings } from './beginnings.ts';
import type { LogFeed } from './feed.ts';

interface LogStateProps {
  readonly feed: LogFeed;
  /** Why the log is not growing, such as a waiting or terminated container. Empty if it is live. */
  readonly stillness: string;
  readonly isPrevious: boolean;
}

/** A status line that shows whether the log is live, and how much of it is loaded. */
export function LogState({ feed, stillness, isPrevious }: LogStateProps) {
  void feed.changes.value;
  const { lines, dropped } = feed.store;
  const [state, text] = feed.problem.value
    ? ['bad', feed.problem.value]
    : feed.cutOff.value > 0
      ? ['reconnecting', connectionLost]
      : feed.loading.value > 0
        ? ['loading', 'Loading…']
        : isPrevious
          ? ['', 'Logs of the previous container']
          : stillness
            ? ['', stillness]
            : ['live', 'Live'];
  return (
    <p class={`state ${state}`} role="status">
      {text}
      {feed.waiting.value > 0 && ` · ${feed.waiting.value} more containers are queued`}
      {dropped > 0 && ` · showing the newest ${lines.length.toLocaleString('en')} lines`}
      {lines.length === 0 && feed.loading.value === 0 && ' · no lines yet'}
    </p>
  );
}

const other = 'other';

/** Selects where the log starts: the last lines, a recent period, or a specific time. */
export function BeginningChoice({ from }: { from: Signal<string> }) {
  const isOther = useSignal(!isChoice(from.value));
  return (
    <>
      <select
        aria-label="Show"
        value={isOther.value ? other : from.value}
        onChange={(event) => {
          const { value } = event.currentTarget;
          isOther.value = value === other;
          if (value !== other) from.value = value;
        }}
      >
        {beginnings.map(({ id, title }) => (
          <option key={id} value={id}>
            {title}
          </option>
        ))}
        <option value={other}>Since…</option>
      </select>
      {isOther.value && (
        <input
          type="datetime-local"
          step={1}
          aria-label="Since"
          defaultValue={isChoice(from.value) ? '' : localTime(from.value)}
          onChange={(event) => {
            const { value } = event.currentTarget;
            if (value) from.value = new Date(value).toISOString();
          }}
        />
      )}
    </>
  );
}

const isChoice = (from: string) => beginnings.some(({ id }) => id === from);

/** Formats a time as the value of a `datetime-local` input. */
function localTime(moment: string): string {
  const date = new Date(moment);
  if (Number.isNaN(date.getTime())) return '';
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

export function Switch({ title, on }: { title: string; on: Signal<boolean> }) {
  return (
    <button
      type="button"
      aria-pressed={on}
      onClick={() => {
        on.value = !on.value;
      }}
    >
      {title}
    </button>
  );
}
