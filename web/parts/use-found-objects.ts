import { type Signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { type FoundObject, findByName } from '../api/find.ts';

/** The minimum length of a search text. Shorter ones match too many names. */
const shortest = 2;
/** Debounces the search while the user types. */
const pauseMs = 150;

/** Searches for objects whose name contains the text, shortly after the user stops typing. */
export function useFoundObjects(text: string): Signal<readonly FoundObject[]> {
  const found = useSignal<readonly FoundObject[]>([]);
  useEffect(() => {
    if (text.length < shortest) {
      found.value = [];
      return;
    }
    const over = new AbortController();
    const timer = setTimeout(async () => {
      const objects = await findByName(text, over.signal).catch(() => []);
      if (!over.signal.aborted) found.value = objects;
    }, pauseMs);
    return () => {
      clearTimeout(timer);
      over.abort();
    };
  }, [text]);
  return found;
}
