import { mutant } from './mutant.ts';

export default mutant(
  'snapshot-name-not-synced',
  'Without a directory sync, a power failure loses the snapshot, which is the only copy of the compacted entries.',
  'raft/snapshot-file.ts',
  '  await folder.sync();',
  '',
);
