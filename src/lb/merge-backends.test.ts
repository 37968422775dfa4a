import { expect, test } from 'vitest';
import { formatMasters, parseMasters } from '../lib/cluster-protocol/masters-header.ts';
import { silentLogger } from '../lib/logger.ts';
import { MasterNews } from './master-news.ts';
import { mergeBackends } from './merge-backends.ts';

const at = (name: string, address: string) => ({ name, address });

test('mergeBackends uses the configured backends until masters are discovered, then keeps other configured addresses as spares', () => {
  const configured = [at('a', 'h1:1'), at('b', 'h2:1')];
  expect(mergeBackends([], configured).map(({ spare }) => spare)).toEqual([false, false]);
  expect(mergeBackends([at('a', 'h9:1'), at('c', 'h2:1')], configured)).toEqual([
    { name: 'a', address: 'h9:1', spare: false },
    { name: 'c', address: 'h2:1', spare: false },
    { name: 'a (h1:1)', address: 'h1:1', spare: true },
  ]);
});

test('the masters header of a health check round-trips, and malformed values are ignored', () => {
  const known = { index: 12, masters: [at('master 1 = ü', '[fd00::1]:6443'), at('b', 'b.example:1')] };
  expect(formatMasters(known)).toMatch(/^[\x21-\x7e ]+$/);
  expect(parseMasters(formatMasters(known))).toEqual(known);
  for (const wrong of [undefined, '', '12', 'x a=b:1', '1 a', '1 a=b', '1 %=b:1'])
    expect(parseMasters(wrong)).toBeUndefined();
});

test('MasterNews uses the list with the highest index among the ready masters', () => {
  const news = new MasterNews(undefined, silentLogger);
  const [one, two] = [[at('a', 'h:1')], [at('b', 'h:2')]];
  expect(news.heard('x', { index: 5, masters: two })).toBe(true);
  expect(news.heard('y', { index: 4, masters: one })).toBe(false);
  expect(news.masters).toEqual(two);
  // The index can go back, for example after a restore when the other masters are gone.
  expect(news.heard('x', undefined)).toBe(true);
  expect(news.masters).toEqual(one);
  expect(news.heard('y', undefined)).toBe(false);
  expect(news.masters).toEqual(one);
});
