import { mutant } from './mutant.ts';

export default mutant(
  'lost-disk-votes',
  'A member with an empty disk must not count as the voter that it was before (Trimast faf274d; etcd with an emptied data directory).',
  'raft/founding.ts',
  'id === self.id && disk === self.disk',
  'id === self.id',
);
