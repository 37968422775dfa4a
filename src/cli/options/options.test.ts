import { describe, expect, test, vi } from 'vitest';
import { createProgram } from '../program.ts';
import { allCommands, fullName } from './command-tree.ts';

/** Parses with the real declarations, and returns what the action would get. */
async function parse(line: string): Promise<{ args: string[]; options: Record<string, unknown>; printed: string }> {
  const program = createProgram();
  const result = { args: [] as string[], options: {}, printed: '' };
  const print = (text: string) => {
    result.printed += text;
  };
  for (const command of allCommands(program)) {
    command.configureOutput({ writeOut: print, writeErr: print });
    if (command.name() === 'help') continue;
    command.action(() => void Object.assign(result, { args: command.args, options: command.optsWithGlobals() }));
  }
  await program.parseAsync(line.split(' '), { from: 'user' }).catch((error) => {
    if (error.exitCode !== 0) throw error;
  });
  return result;
}

test.each([
  ['get pods -n=shop -o=json', ['pods'], { namespace: 'shop', output: 'json' }],
  ['get pods -Al=app=web', ['pods'], { allNamespaces: true, selector: 'app=web' }],
  ['get pods -lapp=web -nshop', ['pods'], { selector: 'app=web', namespace: 'shop' }],
  ['logs --grep -n=1', [], { grep: '-n=1' }],
  ['delete --wait --dry-run pod a', ['pod', 'a'], { wait: 'true', dryRun: 'client' }],
  ['delete pod a --wait=false --ignore-not-found=true', ['pod', 'a'], { wait: 'false', ignoreNotFound: true }],
  ['kubectl get pods -n=shop --wait', ['get', 'pods', '-n=shop', '--wait'], {}],
])('parses "%s"', async (line, args, options) => {
  expect(await parse(line)).toMatchObject({ args, options });
});

test.each(['--dry-run=ture', '--dry-run=', '--cascade=orphans', '--wait=no', '--force=no', '-l a=b -l c=d'])(
  'delete %s is refused',
  async (option) => {
    await expect(parse(`delete pod ${option}`)).rejects.toThrow(/is invalid|unknown option/);
  },
);

const withOutput = allCommands(createProgram()).filter(({ options }) => options.some(({ short }) => short === '-o'));
test.each(withOutput.map((command) => fullName(command).replace('trimast ', '')))('%s refuses -o xml', async (name) => {
  await expect(parse(`${name} -o xml`)).rejects.toThrow("argument 'xml' is invalid. Allowed choices are");
});

test.each(['status', 'certs', 'member list', 'volume list'])('%s -o wide prints the default text', async (name) => {
  expect((await parse(`${name} -o wide`)).options.output).toBeUndefined();
  expect((await parse(`${name} -o json`)).options.output).toBe('json');
});

test.each(['get pods', 'volume backup list'])('%s keeps its own -o wide', async (name) => {
  expect((await parse(`${name} -o wide`)).options.output).toBe('wide');
});

describe("a parent's option", () => {
  test.each([
    ['--kubeconfig prod down --purge', '"trimast down" does not take --kubeconfig'],
    ['--dir test reset', '"trimast reset" does not take --dir'],
    ['certs -o json renew', '"trimast certs renew" does not take --output'],
    ['--dir a delete --dir b pod p', '--dir is given twice'],
  ])('%s is refused', async (line, message) => {
    await expect(parse(line)).rejects.toThrow(message);
  });

  test.each(['--dir a status', '--dir a status --dir a', '--dir a token list', '--kubeconfig k kubectl get pods'])(
    '%s is accepted',
    async (line) => {
      expect(Object.values((await parse(line)).options)).toContain(line.split(' ')[1]);
    },
  );

  test('only causes a warning if the subcommand selects no cluster', async () => {
    const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    await parse('--dir a version');
    expect(stderr.mock.calls).toEqual([['warning: --dir has no effect on "trimast version"\n']]);
    stderr.mockRestore();
  });
});

test('help accepts a nested command', async () => {
  expect((await parse('help backup create')).printed).toMatch(/^Usage: trimast backup create /);
  expect((await parse('help')).printed).toMatch(/^Usage: trimast \[options\] \[command\]/);
  await expect(parse('help backup craete')).rejects.toThrow("unknown command 'trimast backup craete'");
});
