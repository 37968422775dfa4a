import { mutant } from './mutant.ts';

export default mutant(
  'vote-lost-with-the-old-log',
  'When the log moves into a new database to erase history, the vote must move with it.',
  'raft/rocks-log-storage.ts',
  "put('h', packNumbers([term, vote, commit])),",
  "put('h', packNumbers([term, 0 * vote, commit])),",
);
