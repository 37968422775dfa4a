/** Tests the bash script. `e2e/compat/completion.full.e2e.ts` tests zsh and fish. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { createProgram } from '../program.ts';
import { completionScript } from './index.ts';
import { quote } from './model.ts';

const program = createProgram();
program.command('added').description("it's $(new)").option('--later <file>', 'a `file`');
const script = completionScript(program, 'bash');

test.each([
  ['sca', ['scale']],
  ['added --l', ['--later']],
  ['--dir backup certs authority re', ['replace']],
  ['--dir = x backup ver', ['verify']],
  ['get pods -n shop --all', ['--all-namespaces']],
  ['get pods -o ', ['wide', 'json', 'yaml', 'name']],
  ['get pods --output = j', ['json']],
  ['apply -f ', []],
  ['completion ', ['bash', 'zsh', 'fish']],
  ['help sca', ['scale']],
  ['downg', ['downgrade-log']],
  ['nodes ls --show', ['--show-labels']],
])('completes "trimast %s"', (line, expected) => {
  const words = ['trimast', ...line.split(' ')];
  const setup = `COMP_WORDS=(${words.map(quote).join(' ')}) COMP_CWORD=${words.length - 1}`;
  const input = `${script}\n${setup}\n_trimast\necho "\${COMPREPLY[*]}"`;
  expect(execFileSync('bash', ['-e'], { input, encoding: 'utf8' }).trim()).toBe(expected.join(' '));
});
