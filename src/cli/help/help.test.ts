import { expect, test } from 'vitest';
import { allCommands, fullName } from '../options/command-tree.ts';
import { createProgram } from '../program.ts';
import { commandAliases } from './aliases.ts';
import { commandGroups } from './groups.ts';

/** Parses with the real declarations. The action of every subcommand except `help` only records its command. */
async function run(line: string): Promise<{ ran: string | undefined; printed: string }> {
  const program = createProgram();
  const result = { ran: undefined as string | undefined, printed: '' };
  const print = (text: string) => {
    result.printed += text;
  };
  for (const command of allCommands(program)) {
    command.configureOutput({ writeOut: print, writeErr: print, getOutHelpWidth: () => 120 });
    if (command === program || command.name() === 'help') continue;
    command.action(() => {
      result.ran = fullName(command);
    });
  }
  await program.parseAsync(line.split(' '), { from: 'user' }).catch((error) => {
    if (!error.code?.startsWith('commander.')) throw error;
  });
  return result;
}

const names = allCommands(createProgram()).map(fullName);

test.each(['--help', 'help'])('"%s" shows the common commands, ingress, and how to see the rest', async (line) => {
  const { printed } = await run(line);
  const listed = printed.match(/(?<=^ {2})[a-z][\w-]*(?= {2})/gm) ?? [];
  expect(listed).toContain('init');
  expect(listed.length).toBeLessThanOrEqual(16);
  for (const name of listed) expect(names).toContain(`trimast ${name}`);
  expect(printed).toContain('ingress');
  expect(printed).toContain('trimast help --all');
});

test('"help --all" lists every command in its section from groups.ts', async () => {
  const listed = (await run('help --all')).printed.match(/^\S.*:$|(?<=^ {2})[a-z][\w-]*/gm);
  const sections = Object.entries(commandGroups).flatMap(([title, commands]) => [`${title}:`, ...commands]);
  expect(listed).toEqual(['Options:', ...sections, 'Commands:', 'help']);
});

test('--help also names the less common commands, for scripts that search it', async () => {
  const words = (await run('--help')).printed.split(/\s+/);
  expect(words).toEqual(expect.arrayContaining(['migrate', 'encryption', 'downgrade-log', 'master-user']));
});

test('a misspelled command gets a suggestion even if --help does not describe that command', async () => {
  expect((await run('encrypton')).printed).toContain('Did you mean encryption?');
});

test.each([
  ['node list -o json', 'node list'],
  ['nodes ls', 'node list'],
  ['certs rotate', 'certs renew'],
  ['certificate check -o json', 'certs list'],
  ['certificate rotate-ca --keep-old', 'certs rotate-ca'],
  ['secrets-encrypt rotate-keys', 'encryption rotate'],
  ['etcd-snapshot save', 'backup create'],
  ['token delete abc', 'token revoke'],
])('"%s" runs "%s"', async (line, command) => {
  expect((await run(line)).ran).toBe(`trimast ${command}`);
});

test('every alias belongs to a command, and "help ALIAS" shows that command\'s help', async () => {
  for (const name of Object.keys(commandAliases)) expect(names).toContain(`trimast ${name}`);
  expect((await run('help certificate rotate')).printed).toMatch(/^Usage: trimast certs renew .*alias: rotate/s);
});

test('no help text points into docs/, which the packages do not contain', () => {
  const texts = allCommands(createProgram()).flatMap((command) => [
    command.description(),
    ...command.options.map(({ description }) => description),
  ]);
  expect(texts.filter((text) => /docs\/|\.md\b/.test(text))).toEqual([]);
});
