import { mutant } from './mutant.ts';

export default mutant(
  'heartbeat-commits-unmatched',
  'The commit index in a heartbeat must not exceed the match index of the follower.',
  'raft/core/replicator.ts',
  'const commit = Math.min(progress.match, log.committed);',
  'const commit = log.committed;',
);
