import { expect, test } from 'vitest';
import { Warnings } from './warnings.ts';

function headersOf(...texts: string[]) {
  const warnings = new Warnings();
  for (const text of texts) warnings.add(text);
  return warnings.headers();
}

test('sends each warning once, in order and in full', () => {
  const long = `would violate ${'x'.repeat(3000)}`;
  expect(headersOf('b', long, 'a', '', 'b')).toEqual(['299 - "b"', `299 - "${long}"`, '299 - "a"']);
});

test('escapes characters that a header cannot contain, and encodes non-ASCII text as UTF-8', () => {
  expect(headersOf('say "a\\b"\nnow')).toEqual(['299 - "say \\"a\\\\b\\" now"']);
  expect(Buffer.from(headersOf('größe')[0]!, 'latin1').toString()).toBe('299 - "größe"');
});

test('above 4096 characters in total, truncates each warning to 256 and drops those that do not fit', () => {
  const texts = Array.from({ length: 30 }, (_, index) => String.fromCharCode(65 + index).repeat(300));
  const headers = headersOf(...texts);
  expect(headers).toHaveLength(16);
  expect(headers).toEqual(texts.slice(0, 16).map((text) => `299 - "${text.slice(0, 256)}"`));
});
