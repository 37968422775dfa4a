import { mutant } from './mutant.ts';

export default mutant(
  'own-vote-before-disk',
  "A candidate's own vote counts when it is on disk.",
  'raft/core/raft.ts',
  "if (kind === 'pre-vote') this.#countPreVote(this.id, true);",
  "if (kind === 'pre-vote') this.#countPreVote(this.id, true); else this.#countVote(this.id, true);",
);
