import { type Signal, useSignal } from '@preact/signals';
import { useLayoutEffect } from 'preact/hooks';

const usualMs = 5_000;

/**
 * The latest answer, asked for again and again while somebody looks. What does not answer leaves the last answer standing. `first`: what is known
 * already. A new `key` starts a new request at once.
 */
export function usePolled<T>(ask: () => Promise<T>, everyMs = usualMs, first?: T, key = ''): Signal<T | undefined> {
  const answer = useSignal<T | undefined>(first);
  // Asked for before the page is drawn, not after.
  useLayoutEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isOver = false;
    const again = async () => {
      if (!document.hidden || answer.value === undefined) {
        const next = await ask().catch(() => undefined);
        if (next !== undefined && !isOver) answer.value = next;
      }
      if (!isOver) timer = setTimeout(again, everyMs);
    };
    void again();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [key]);
  return answer;
}
