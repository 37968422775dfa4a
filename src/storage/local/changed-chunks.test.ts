import { expect, test } from 'vitest';
import { ChangedChunks } from './changed-chunks.ts';

const kib = 1024;

function after(...lines: string[]): ChangedChunks {
  const changes = new ChangedChunks(1000 * kib);
  for (const line of lines) changes.add(line);
  return changes;
}

test('writes, discards and zeroing are rounded out to chunks, merged, and returned once', () => {
  const changes = after(
    'block_rq_complete: 7,3 WS () 24 + 16 [0]',
    'block_rq_complete: 7,3 D () 64 + 8 be,0,4 [0]',
    'block_rq_complete: 7,3 N () 1992 + 8 [-5]',
    'block_rq_complete: 7,3 RA () 512 + 8 [0]',
    'block_rq_complete: 7,3 FF () 18446744073709551615 + 0 [0]',
  );
  expect(changes.take()).toEqual([
    { offset: 0, length: 48 * kib },
    { offset: 992 * kib, length: 8 * kib },
  ]);
  expect(changes.take()).toEqual([]);
  changes.requireComplete(32);
});

test.each([
  ['CPU:1 [LOST 12 EVENTS]', 0, 'LOST 12 EVENTS'],
  ['block_rq_complete: 7,3 W () 2000 + 8 [0]', 8, 'the volume has grown'],
  ['block_rq_complete: 7,3 W () 0 + 8 [0]', 16, '8 of 16 written sectors were traced'],
])('the trace "%s" is incomplete when the device counted %i sectors', (line, counted, message) => {
  expect(() => after(line).requireComplete(counted)).toThrow(message);
});
