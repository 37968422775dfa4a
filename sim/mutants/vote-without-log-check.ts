import { mutant } from './mutant.ts';

export default mutant(
  'vote-without-log-check',
  'OpenRaft #1220: a vote was recorded for a candidate before the logs were compared.',
  'raft/core/raft.ts',
  'free && isUpToDate && this',
  'free && this',
);
