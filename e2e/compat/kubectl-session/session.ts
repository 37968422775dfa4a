/**
 * Runs a comparison manually, or records the output from a real kube-apiserver:
 *
 *   node e2e/compat/kubectl-session/session.ts --kubectl FILE [--ours KUBECONFIG] [--theirs KUBECONFIG [--record]]
 *   [LIST...]
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { compareList } from './compare.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    kubectl: { type: 'string', default: 'kubectl' },
    ours: { type: 'string' },
    theirs: { type: 'string' },
    record: { type: 'boolean', default: false },
  },
});

const kubectl = execFileSync('which', [values.kubectl], { encoding: 'utf8' }).trim();
const client = JSON.parse(execFileSync(kubectl, ['version', '--client', '-o', 'json'], { encoding: 'utf8' }));
const version = `${client.clientVersion.major}.${client.clientVersion.minor.replace('+', '')}`;
const lists = readdirSync(join(import.meta.dirname, 'commands')).map((name) => name.replace(/\.txt$/, ''));

let compared = 0;
let different = 0;
for (const list of positionals.length > 0 ? positionals : lists) {
  const report = await compareList({
    list,
    kubectl,
    version,
    ours: values.ours,
    theirs: values.theirs,
    record: values.record,
  });
  compared += report.compared;
  different += report.differences.length;
  for (const { step, ours, theirs } of report.differences)
    console.log(`\n${step.where} ${step.command}\n${diff(theirs, ours)}`);
  console.log(`${list}: ${report.compared} commands, ${report.differences.length} differ`);
}
console.log(`kubectl ${version}: ${compared} commands, ${different} differ`);
process.exitCode = different > 0 ? 1 : 0;

/** Returns a unified diff in which `-` lines are the reference. */
function diff(theirs: string, ours: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'kubectl-session-'));
  const files = [join(folder, 'theirs'), join(folder, 'ours')] as const;
  writeFileSync(files[0], `${theirs}\n`);
  writeFileSync(files[1], `${ours}\n`);
  try {
    return execFileSync('diff', ['-U1', ...files], { encoding: 'utf8' });
  } catch (error) {
    return (error as { stdout: string }).stdout.split('\n').slice(2).join('\n');
  }
}
