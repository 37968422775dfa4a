import { mutant } from './mutant.ts';

export default mutant(
  'replaced-packs-stay',
  'Entries that a new leader has replaced must not reappear after a restart.',
  'raft/rocks-log-storage.ts',
  'at >= 0 && this.#packs[at]! >= from; at--)',
  'at >= this.#packs.length && this.#packs[at]! >= from; at--)',
);
