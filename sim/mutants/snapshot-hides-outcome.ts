import { mutant } from './mutant.ts';

export default mutant(
  'snapshot-hides-outcome',
  'A snapshot may contain a pending proposal, so its outcome is unknown, not refused.',
  'raft/proposal-tracker.ts',
  "lost,\n        'unknown',",
  "lost, 'refused',",
);
