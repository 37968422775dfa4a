import { mutant } from './mutant.ts';

export default mutant(
  'vote-not-stored',
  'The vote must survive a restart, not only the term.',
  'raft/rocks-log-storage.ts',
  'packNumbers([hardState.term, hardState.vote, hardState.commit])',
  'packNumbers([hardState.term, 0, hardState.commit])',
);
