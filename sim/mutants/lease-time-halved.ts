import { mutant } from './mutant.ts';

export default mutant(
  'lease-time-halved',
  'A new leader must not expire a lease before its full TTL has passed.',
  'store/lease-clock.ts',
  'const atMs = nowMs + lease.remainingMs;',
  'const atMs = nowMs + lease.remainingMs / 2;',
);
