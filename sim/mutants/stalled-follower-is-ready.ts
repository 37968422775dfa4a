import { mutant } from './mutant.ts';

export default mutant(
  'stalled-follower-is-ready',
  'A follower that gets no entries cannot serve.',
  'raft/core/raft.ts',
  'this.#isReportedStalled = received.reject;',
  '',
);
