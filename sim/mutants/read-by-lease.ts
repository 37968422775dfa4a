import { mutant } from './mutant.ts';

export default mutant(
  'read-by-lease',
  'A leader lease measured in ticks is unsafe if clocks run at different rates or a process pauses.',
  'raft/core/leader.ts',
  'if (alone) this.#host.answerRead(from, context, request.index);',
  'if (alone || this.#hasQuorum()) this.#host.answerRead(from, context, request.index);',
);
