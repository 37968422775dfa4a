import { mutant } from './mutant.ts';

export default mutant(
  'compaction-takes-the-current',
  'Compaction must keep the version of a key that is current at its revision.',
  'store/key-history.ts',
  'return first > 0 && isNeeded(this.#older[first - 1]!) ? first - 1 : first;',
  'return first;',
);
