import { mutant } from './mutant.ts';

export default mutant(
  'checksum-not-verified',
  'An entry that fails its checksum must not be applied.',
  'raft/entry-codec.ts',
  'if (entryChecksum(entry) !== entry.checksum)',
  'if (entry.index < 0)',
);
