import { mutant } from './mutant.ts';

export default mutant(
  'learner-counts',
  'The acknowledgment of a learner does not count towards a quorum.',
  'raft/core/quorum.ts',
  'majorityIndex(configuration.incoming, acknowledged),',
  'majorityIndex([...configuration.incoming, ...configuration.learners], acknowledged),',
);
