import { mutant } from './mutant.ts';

export default mutant(
  'blocking-wait-counts-as-done',
  'A blocking wait may end before the job is on disk.',
  'raft/log-mailbox.ts',
  'this.#options.futex.wait(this.#words, control.answered, this.#asked - 1, maxBlockMs);\n      if (this.#isAnswered()) {',
  "if (this.#options.futex.wait(this.#words, control.answered, this.#asked - 1, maxBlockMs) === 'ok') {",
);
