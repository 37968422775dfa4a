import { mutant } from './mutant.ts';

export default mutant(
  'leader-stays-without-commits',
  'A leader that cannot commit must step down, because heartbeats may pass where entries do not.',
  'raft/core/raft.ts',
  'leader.isStalled(2 ** this.#stalledTerms)',
  'false',
);
