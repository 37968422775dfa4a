import { mutant } from './mutant.ts';

export default mutant(
  'leader-counts-unwritten-own',
  'The leader counts its own entries towards a quorum only once they are on its disk.',
  'raft/core/raft.ts',
  'if (this.#leader) this.#leader.acknowledgeOwn(this.log.unstable.offset - 1);',
  'if (this.#leader) this.#leader.acknowledgeOwn(this.log.lastIndex());',
);
