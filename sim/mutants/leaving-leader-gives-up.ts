import { mutant } from './mutant.ts';

export default mutant(
  'leaving-leader-gives-up',
  'Found by this simulator: a leader that removes itself must campaign until that is committed, because no other log may be able to win.',
  'raft/core/raft.ts',
  '      (configurations.current.index > committed && isVoter(configurations.at(committed).configuration, this.id))',
  '      false',
);
