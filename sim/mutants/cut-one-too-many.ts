import { mutant } from './mutant.ts';

export default mutant(
  'cut-one-too-many',
  'Log compaction must not remove entries that the snapshot does not cover.',
  'raft/rocks-log-storage.ts',
  '(this.#packs[gone + 1] ?? this.#last + 1) <= cut + 1)',
  '(this.#packs[gone + 1] ?? this.#last + 1) <= cut + 2)',
);
