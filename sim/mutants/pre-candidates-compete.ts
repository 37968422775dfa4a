import { mutant } from './mutant.ts';

export default mutant(
  'pre-candidates-compete',
  'A split vote on a slow link takes longer than a failover may.',
  'raft/core/raft.ts',
  'if (granted && preVote) this.#yieldTo(received);',
  '',
);
