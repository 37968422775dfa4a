import { mutant } from './mutant.ts';

export default mutant(
  'read-before-own-commit',
  'A new leader does not know the commit index until it commits an entry of its own term.',
  'raft/core/leader.ts',
  '    if (!this.committedInTerm) {',
  '    if (this.#host.log.committed < 0) {',
);
