import { mutant } from './mutant.ts';

export default mutant(
  'watch-hears-twice',
  'No event may be repeated when a watch switches from history to live events.',
  'store/watch-hub.ts',
  'if (batch.events[0]!.current.modRevision < nextRevision) {',
  'if (batch.events[0]!.current.modRevision < 0) {',
);
