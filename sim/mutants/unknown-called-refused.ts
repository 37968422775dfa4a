import { mutant } from './mutant.ts';

export default mutant(
  'unknown-called-refused',
  'A proposal that may be in the log must not be reported as refused.',
  'raft/proposal-tracker.ts',
  "unknown,\n        'unknown',",
  "unknown, 'no-leader',",
);
