import { mutant } from './mutant.ts';

export default mutant(
  'votes-of-half',
  'Exactly half of the votes is not a majority.',
  'raft/core/quorum.ts',
  'const needed = (voters.length >> 1) + 1;',
  'const needed = (voters.length + 1) >> 1;',
);
