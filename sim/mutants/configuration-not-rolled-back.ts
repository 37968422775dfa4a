import { mutant } from './mutant.ts';

export default mutant(
  'configuration-not-rolled-back',
  'When a configuration is truncated from the log, the previous one applies again.',
  'raft/core/configuration-history.ts',
  'if (this.current.index >= first) this',
  'if (this.current.index < 0) this',
);
