import { mutant } from './mutant.ts';

export default mutant(
  'read-before-apply',
  'A read must wait until its read index is applied locally.',
  'raft/raft-node.ts',
  'if (index === undefined || index > this.#appliedIndex) continue;',
  'if (index === undefined) continue;',
);
