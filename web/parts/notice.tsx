import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';

/** A short message about the last action, or an empty string. */
export const notice = signal('');

const shownMs = 8_000;

export function Notice() {
  const text = notice.value;
  useEffect(() => {
    if (text === '') return;
    const timer = setTimeout(() => {
      notice.value = '';
    }, shownMs);
    return () => clearTimeout(timer);
  }, [text]);
  // Render the element even when it is empty, because screen readers announce only changes to an existing one.
  return (
    <p class="notice" role="status">
      {text}
    </p>
  );
}
