import type { Signal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';

interface FindBarProps {
  readonly find: Signal<string>;
  /** The numbers of the matching lines, in order. */
  readonly hits: readonly number[];
  /** Number of the line that was jumped to. */
  readonly marked: Signal<number | undefined>;
}

/** Enter jumps to the next match and Shift+Enter to the previous one. The first jump goes to the newest match. */
export function FindBar({ find, hits, marked }: FindBarProps) {
  const input = useRef<HTMLInputElement>(null);
  const at = marked.value === undefined ? -1 : hits.indexOf(marked.value);

  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      if (event.key !== '/' || (event.target as Element).matches('input, select, textarea')) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);

  function jump(step: number): void {
    if (hits.length === 0) return;
    marked.value = at < 0 ? hits.at(-1) : hits[(at + step + hits.length) % hits.length];
  }

  return (
    <search class="find">
      <input
        ref={input}
        type="search"
        aria-label="Find in the log"
        aria-keyshortcuts="/"
        placeholder="Find  /"
        value={find}
        onInput={(event) => {
          find.value = event.currentTarget.value;
          marked.value = undefined;
        }}
        onKeyDown={(event) => {
          if (event.key === 'Enter') jump(event.shiftKey ? -1 : 1);
        }}
      />
      {find.value && (
        <>
          <output class="muted">
            {at < 0 ? '' : `${at + 1} of `}
            {hits.length === 1 ? '1 line' : `${hits.length.toLocaleString('en')} lines`}
          </output>
          <button type="button" aria-label="Previous match" disabled={hits.length === 0} onClick={() => jump(-1)}>
            ↑
          </button>
          <button type="button" aria-label="Next match" disabled={hits.length === 0} onClick={() => jump(1)}>
            ↓
          </button>
        </>
      )}
    </search>
  );
}
