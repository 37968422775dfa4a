import { expect, test, vi } from 'vitest';
import { runProgram } from '../../lib/process/run-program.ts';
import { formatIfEmpty } from './format.ts';

vi.mock('../../lib/process/run-program.ts');

test('a slow mkfs delays only the same disk, under any of its device names', async () => {
  const slow = Promise.withResolvers<string>();
  const probed: string[] = [];
  vi.mocked(runProgram).mockImplementation(async (program, args) => {
    if (program !== 'blkid') return args.includes('first') ? slow.promise : '';
    probed.push(args.at(-1)!);
    throw Object.assign(new Error('no signature'), { code: 2 });
  });
  const both = ['first', 'alias'].map((device) => formatIfEmpty(device, 'ext4', { diskId: 'one disk' }));
  await formatIfEmpty('other', 'ext4');
  expect(probed).toEqual(['first', 'other']);
  slow.resolve('');
  await Promise.all(both);
  expect(probed.at(-1)).toBe('alias');
});
