import { mutant } from './mutant.ts';

export default mutant(
  'wake-up-counts-as-done',
  'A wake-up may belong to the previous job.',
  'raft/log-mailbox.ts',
  'if (!this.#isAnswered()) {',
  'if (false) {',
);
