import { type Signal, useSignal } from '@preact/signals';
import { useLayoutEffect } from 'preact/hooks';

const usualMs = 5_000;

/**
 * Polls `ask` and returns the latest result. Once there is a result, polling pauses while the page is hidden. A failed
 * request keeps the previous result. `first` is the initial value. A new `key` restarts the polling.
 */
export function usePolled<T>(ask: () => Promise<T>, everyMs = usualMs, first?: T, key = ''): Signal<T | undefined> {
  const answer = useSignal<T | undefined>(first);
  // A layout effect starts the request before the page is painted.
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
