import { mutant } from './mutant.ts';

export default mutant(
  'stale-append-truncates',
  'A delayed or duplicate append must not truncate later entries.',
  'raft/core/log.ts',
  'const conflict = entries.findIndex((entry) => !this.matches(entry.index, entry.term));',
  'const conflict = entries.length > 0 ? 0 : -1;',
);
