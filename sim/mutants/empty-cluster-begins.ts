import { mutant } from './mutant.ts';

export default mutant(
  'empty-cluster-begins',
  'Members without data start a cluster only if all respond, because an absent one may have data (Trimast faf274d).',
  'raft/founding.ts',
  "if (silent.length > 0 || blank.some(({ id }) => id < self.id)) return { type: 'wait', silent };",
  '',
);
