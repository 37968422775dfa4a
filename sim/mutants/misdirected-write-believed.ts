import { mutant } from './mutant.ts';

export default mutant(
  'misdirected-write-believed',
  'An entry must match its position in the log, not only its checksum.',
  'raft/rocks-log-storage.ts',
  'const wrong = entries.findIndex(({ index }, position) => index !== first + position);',
  'const wrong = -1;',
);
