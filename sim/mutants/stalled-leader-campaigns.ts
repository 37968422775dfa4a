import { mutant } from './mutant.ts';

export default mutant(
  'stalled-leader-campaigns',
  'A leader that could not commit has the longest log, and would win again.',
  'raft/core/raft.ts',
  'this.#ticks >= this.#abstainsUntilTick',
  'true',
);
