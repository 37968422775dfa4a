import { mutant } from './mutant.ts';

export default mutant(
  'renewal-ignored-at-expiry',
  'A lease that was renewed before its expiry entered the log must survive, because the renewal was acknowledged.',
  'store/lease-commands.ts',
  `if (lease?.renewals !== renewals) continue;
        revoke(`,
  `if (!lease) continue;
        revoke(`,
);
