import { mutant } from './mutant.ts';

export default mutant(
  'mark-not-lowered',
  'The sync mark must be lowered before the log is truncated, or a healthy log is reported as damaged.',
  'raft/rocks-log-storage.ts',
  'if (untouched < this.#last)',
  'if (untouched < 0)',
);
