import { expect, test } from 'vitest';
import { derElements, signedParts } from './der.ts';

const bytes = (hex: string) => Buffer.from(hex.replaceAll(' ', ''), 'hex');

test('derElements() reads lengths in both the short and the long form', () => {
  const elements = derElements(bytes(`0500 0201ff 04820100${'00'.repeat(256)}`));
  expect(elements?.map(({ tag, bytes, content }) => [tag, bytes.length, content.length])).toEqual([
    [5, 2, 0],
    [2, 3, 1],
    [4, 260, 256],
  ]);
});

test.each(['05', '0202ff', '3080 0000', '0482 01', '0485 0000000001 00', '0484 ffffffff'])(
  'derElements() rejects the bytes %s',
  (hex) => {
    expect(derElements(bytes(hex))).toBeUndefined();
  },
);

test('signedParts() accepts only a sequence of exactly two sequences and a bit string', () => {
  expect(signedParts(bytes('3008 3000 3000 030200aa'))?.signature).toEqual(bytes('aa'));
  for (const hex of ['3008 3000 3000 030200aa 0500', '300a 3000 3000 030200aa 0500', '3008 3000 3000 040200aa', '']) {
    expect(signedParts(bytes(hex)), hex).toBeUndefined();
  }
});
