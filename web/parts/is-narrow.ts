import { signal } from '@preact/signals';

const query = matchMedia('(max-width: 700px)');

/** Whether the window is narrow, in which case a row has two lines. The breakpoint must match the style sheets. */
export const isNarrow = signal(query.matches);
query.addEventListener('change', () => {
  isNarrow.value = query.matches;
});
