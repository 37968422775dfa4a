import { mutant } from './mutant.ts';

export default mutant(
  'read-without-round',
  'A deposed leader that has not noticed must not serve reads.',
  'raft/core/leader.ts',
  'if (alone) this.#host.answerRead(from, context, request.index);',
  'if (alone || true) this.#host.answerRead(from, context, request.index);',
);
