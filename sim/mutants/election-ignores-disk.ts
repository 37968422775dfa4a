import type { Mutant } from './mutant.ts';

const file = 'raft/core/raft.ts';

const electionIgnoresDisk: Mutant = {
  name: 'election-ignores-disk',
  why: 'An election takes two synced writes in a row, which may be longer than any fixed timeout.',
  patches: [
    { file, find: 'this.leaderId === 0 && this.#isWritingVote()', replace: 'false' },
    { file, find: '#awaitElection(): void {', replace: '#awaitElection(): void { return;' },
    { file, find: 'this.#votes.has(this.id)', replace: 'false' },
  ],
};

export default electionIgnoresDisk;
