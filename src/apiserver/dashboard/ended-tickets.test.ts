import { expect, test } from 'vitest';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { EndedTickets } from './ended-tickets.ts';

test('a ticket (a session or sign-in code) can be invalidated only once, and its record is deleted after it expires', async () => {
  const { store } = createMemoryStore();
  const ended = new EndedTickets(store);
  const ticket = { id: 'a', endsMs: 1_000 };
  expect(ended.has(ticket)).toBe(false);
  expect(await Promise.all([ended.add(ticket, 500), ended.add(ticket, 500)])).toEqual([true, false]);
  expect(ended.has(ticket)).toBe(true);
  // The key format must match what earlier versions wrote.
  expect(store.get('/registry/trimast/ended-tickets/000000000001000/a')).toBeDefined();
  await ended.add({ id: 'b', endsMs: 3_000 }, 2_000);
  expect([ended.has(ticket), ended.has({ id: 'b', endsMs: 3_000 })]).toEqual([false, true]);
});
