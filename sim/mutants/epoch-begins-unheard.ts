import { mutant } from './mutant.ts';

export default mutant(
  'epoch-begins-unheard',
  'A new epoch begins only after members without data have adopted it, because their old disks may return.',
  'raft/next-epoch.ts',
  'self.proposed === undefined || open.length > 0',
  'self.proposed === undefined',
);
