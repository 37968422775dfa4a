import { expect, test } from 'vitest';
import { pemBlocks } from './pem.ts';

const block = (body: string, type = 'A', end = type) => `-----BEGIN ${type}-----\n${body}\n-----END ${end}-----\n`;
const read = (text: string) => pemBlocks(text).map(({ type, hasHeaders, der }) => [type, hasHeaders, der.toString()]);

test('PEM blocks are read despite wrapped base64, CRLF line endings, headers and surrounding text', () => {
  expect(read(`a\n${block('aG\nk=').replaceAll('\n', '\r\n')}b\n${block('K: v\n\naGk=', 'B C')}`)).toEqual([
    ['A', false, 'hi'],
    ['B C', true, 'hi'],
  ]);
});

test.each([
  ['another end', block('aGk=', 'A', 'B')],
  ['no end', '-----BEGIN A-----\naGk=\n'],
  ['a foreign character', block('aG*=')],
  ['no padding', block('aGk')],
])('a block with %s is skipped', (_, text) => {
  expect(read(text + block('b2s='))).toEqual([['A', false, 'ok']]);
});
