import { expect, test } from 'vitest';
import { readArchive } from './archive.ts';
import type { Helper } from './helper-pods.ts';

const trailerOf = (script: string) => /printf (\S+); read/.exec(script)![1]!;

test('the archive is acknowledged only after the last byte of its trailer has arrived, even if the output is split', async () => {
  let isAcknowledged = false;
  const stream: Helper['stream'] = async function* (script, _, stdin) {
    const acknowledged = Array.fromAsync(stdin!).then(() => (isAcknowledged = true));
    for (const character of `archive${trailerOf(script)}`) {
      await new Promise(setImmediate);
      expect(isAcknowledged).toBe(false);
      yield Buffer.from(character);
    }
    await acknowledged;
  };
  expect(String(Buffer.concat(await Array.fromAsync(readArchive({ stream }, 'data'))))).toMatch(/^archive/);
});

test('output that ends early is an error, although the command has succeeded', async () => {
  async function* stream() {
    yield Buffer.from('arch');
  }
  await expect(Array.fromAsync(readArchive({ stream }, 'data'))).rejects.toThrow(
    'archive from the source is truncated',
  );
});
