import { mutant } from './mutant.ts';

export default mutant(
  'vote-before-disk',
  'A vote must be on disk before it is sent.',
  'raft/core/raft.ts',
  'if (preVote && this.#isTermDurable()) this.#send(response);',
  'if (true) this.#send(response);',
);
