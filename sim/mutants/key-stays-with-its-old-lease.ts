import { mutant } from './mutant.ts';

export default mutant(
  'key-stays-with-its-old-lease',
  'A key that moved to another lease expires only with that lease.',
  'store/lease-table.ts',
  'if (before?.leaseId !== undefined) this.#leases.get(before.leaseId)?.keys.delete(before.key);',
  '',
);
