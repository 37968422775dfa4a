import { expect, it } from 'vitest';
import { QuickScripts } from './quick-scripts.ts';

it('element changes may run in-process, and so may rules of a form that the nft program has already applied', () => {
  const quick = new QuickScripts();
  const rule = (count: number) => `add rule ip t inside-tcp-${count} dnat to numgen random mod ${count} map @m\n`;
  expect(quick.isQuick('add element ip t m { 10.0.0.1 : drop }\ndelete element ip t s { 10.0.0.2 }\n')).toBe(true);
  expect(quick.isQuick(`add chain ip t inside-tcp-9\n${rule(9)}`)).toBe(false);
  quick.taken(`add chain ip t inside-tcp-10\n${rule(10)}`);
  expect(quick.isQuick(`add chain ip t inside-tcp-9\n${rule(9)}`)).toBe(true);
  expect(quick.isQuick('add rule ip t inside-tcp-9 drop\n')).toBe(false);
  expect(quick.isQuick(`add element ip t m { ${'10.0.0.1, '.repeat(2_000)} }`)).toBe(false);
});
