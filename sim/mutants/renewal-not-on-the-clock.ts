import { mutant } from './mutant.ts';

export default mutant(
  'renewal-not-on-the-clock',
  'A renewal restarts the TTL on every replica, including future leaders.',
  'store/lease-clock.ts',
  'else this.#start(lease);',
  "else if (type !== 'renewed') this.#start(lease);",
);
