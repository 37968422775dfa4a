import { mutant } from './mutant.ts';

export default mutant(
  'acknowledge-before-write',
  'Entries must be on disk before they are acknowledged.',
  'raft/core/raft.ts',
  'this.#sendAfterWrite({ ...answer, index: last });',
  'this.#send({ ...answer, index: last });',
);
