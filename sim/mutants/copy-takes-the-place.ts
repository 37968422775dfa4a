import { mutant } from './mutant.ts';

export default mutant(
  'copy-takes-the-place',
  'A member that still responds has not moved, even if a clone claims so (Trimast faf274d).',
  'raft/core/membership.ts',
  '(change.moved && notMoved(view, change)) ?? planAddress',
  'planAddress',
);
