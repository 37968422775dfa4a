import { mutant } from './mutant.ts';

export default mutant(
  'repropose-too-early',
  'An entry of the same term does not prove that a proposal in flight was lost.',
  'raft/proposal-tracker.ts',
  'this.#release((sent) => sent.term < term)',
  'this.#release((sent) => sent.term <= term)',
);
