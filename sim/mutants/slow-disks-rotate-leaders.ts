import { mutant } from './mutant.ts';

export default mutant(
  'slow-disks-rotate-leaders',
  'Handing over to an equally slow disk only costs an election.',
  'raft/node.ts',
  'peer && !isUsual(peer.diskTicks)',
  'peer',
);
