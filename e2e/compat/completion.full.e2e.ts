/** Tests the completion scripts in real shells. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

const directory = mkdtempSync(join(tmpdir(), 'trimast-completion-'));
const run = (program: string, ...args: string[]) =>
  execFileSync(program, args, {
    cwd: directory,
    env: { ...process.env, HOME: directory },
    encoding: 'utf8',
    timeout: 100_000,
  });

beforeAll(() => {
  const main = resolve(import.meta.dirname, '../../src/cli/main.ts');
  for (const [shell, file] of Object.entries({ zsh: '_trimast', fish: 'trimast.fish' }))
    writeFileSync(join(directory, file), run(process.execPath, main, 'completion', shell));
  writeFileSync(join(directory, 'manifest.yaml'), '');
});
afterAll(() => rmSync(directory, { recursive: true }));

/** Each case is a typed line and the expected completion of its last word. */
const cases = [
  ['sca', 'scale'],
  ['--dir backup certs authority re', 'replace'],
  ['get pods -n shop --all', '--all-namespaces'],
  ['get pods -o ya', 'yaml'],
  ['get pods --output=j', '--output=json'],
  ['apply -f mani', 'manifest.yaml'],
  ['--kubeconfig mani', 'manifest.yaml'],
  ['completion f', 'fish'],
] as const;

test.each(cases)('fish: %s', (line, word) => {
  const output = run('fish', '--no-config', '-c', `source trimast.fish; complete -C 'trimast ${line}'`);
  expect(output.trim().replace(/\t.*/g, '')).toBe(word);
});

describe.each([
  ['sourced', 'compinit -u -D; source ./_trimast'],
  ['autoloaded', 'fpath+=($PWD); compinit -u -D'],
])('zsh, %s', (_, load) => {
  test('Tab completes the line', () => {
    // An interactive shell on a pseudo-terminal, where `trimast` records its last argument.
    const typed = cases.map(([line]) => `zpty -w shell $'trimast ${line}\\t'`);
    const setup = `autoload compinit; ${load}; trimast() { print -r -- $@[-1] >> completed }; : > completed`;
    const start = ['zmodload zsh/zpty', 'zpty shell zsh -f -i', `zpty -w shell '${setup}; echo rea""dy'`];
    const end = ['zpty -w shell exit', 'zpty -r shell > /dev/null', 'cat completed'];
    const script = [...start, "zpty -r shell output '*ready*'", ...typed, ...end].join('\n');
    expect(run('zsh', '-f', '-c', script).trim().split('\n')).toEqual(cases.map(([, word]) => word));
  });
});
