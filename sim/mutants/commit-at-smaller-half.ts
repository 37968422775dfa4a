import { mutant } from './mutant.ts';

export default mutant(
  'commit-at-smaller-half',
  'An index that only half of the voters have is not committed.',
  'raft/core/quorum.ts',
  'return indexes[voters.length >> 1]!;',
  'return indexes[Math.max(0, (voters.length - 1) >> 1)]!;',
);
