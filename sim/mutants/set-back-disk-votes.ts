import { mutant } from './mutant.ts';

export default mutant(
  'set-back-disk-votes',
  'A member that may have lost acknowledged entries must not vote for a candidate without the committed entries (etcd on machines restored from snapshots).',
  'raft/core/introduction.ts',
  'return logTerm > known.logTerm || (logTerm === known.logTerm && index >= known.index);',
  'return true;',
);
