import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { allCommands } from '../options/command-tree.ts';
import { createProgram } from '../program.ts';
import { restoreChoices } from './restore.ts';

afterEach(() => vi.restoreAllMocks());

test('restore prints the restore commands to choose from, and exits with 2 if it is given arguments', async () => {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  await createProgram().parseAsync(['restore'], { from: 'user' });
  expect(write.mock.calls).toEqual([[restoreChoices]]);
  for (const args of [['monday.backup'], ['--replace']])
    await expect(createProgram().parseAsync(['restore', ...args], { from: 'user' })).rejects.toMatchObject({
      exitCode: 2,
      message: expect.stringContaining('nothing was restored'),
    });
});

test('restore names every command in docs/operate/which-restore.md', () => {
  const page = readFileSync(join(import.meta.dirname, '../../../docs/operate/which-restore.md'), 'utf8');
  const commands = page.match(/(?<=`)trimast [^`]+/g) ?? [];
  expect(commands.length).toBeGreaterThan(8);
  for (const command of commands) expect(restoreChoices).toContain(command);
});

test.each([...new Set(restoreChoices.match(/(?<=^ {2}trimast ).*/gm))])(
  'the CLI accepts the suggested command "%s"',
  (line) => {
    const program = createProgram();

    for (const command of allCommands(program)) command.action(() => undefined);
    expect(() => program.parse(line.split(' '), { from: 'user' })).not.toThrow();
  },
);
