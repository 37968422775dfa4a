/**
 * Runs all static checks, such as format and lint, types, contracts, documentation links and import direction. It
 * continues after a failure, so that all failures are reported.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

const root = resolve(import.meta.dirname, '..');
const bin = (name: string) => join(root, 'node_modules/.bin', name);

const checks: [name: string, command: string, args: string[]][] = [
  ['format and lint (biome)', bin('biome'), ['ci', '--colors=off', '--error-on-warnings', '.']],
  ['types (tsc)', bin('tsc'), ['-p', '.']],
  ['types of the dashboard (tsc)', bin('tsc'), ['-p', 'web']],
  ['contracts (buf lint)', bin('buf'), ['lint']],
  ['documentation links', process.execPath, [join(root, 'tools/check-docs.ts')]],
  ['import direction', process.execPath, [join(root, 'tools/check-imports.ts')]],
  ['durable file writes', process.execPath, [join(root, 'tools/check-renames.ts')]],
  ['base library', process.execPath, [join(root, 'tools/check-base-library.ts')]],
  ['comment width', process.execPath, [join(root, 'tools/check-comments.ts')]],
];

/** The protobuf contracts and the exports of these commits must keep working. */
const releases = ['faf274d', '8b724f9', '21eb6bf'];
const cache = join(root, 'node_modules/.cache');
mkdirSync(cache, { recursive: true });
const available: string[] = [];
for (const release of releases) {
  const name = `contracts of release ${release} (buf breaking)`;
  const archive = join(cache, `contracts-${release}.tar`);
  const exported = spawnSync('git', ['archive', '-o', archive, release, 'buf.yaml', 'proto'], { cwd: root });
  if (exported.status !== 0) {
    console.log(`  skipped ${name}: git cannot export that commit; run "git fetch --unshallow"`);
    continue;
  }
  checks.push([name, bin('buf'), ['breaking', '--against', archive]]);
  checks.push([`exports of release ${release}`, process.execPath, ['tools/check-released-exports.ts', release]]);
  available.push(release);
}
if (available.length > 0)
  checks.push(['signatures of all releases', process.execPath, ['tools/check-released-signatures.ts', ...available]]);

/** The tools' launchers find `node` on PATH. It must be this Node.js, not an older system one. */
const env = { ...process.env, PATH: `${dirname(process.execPath)}:${process.env.PATH}` };

let failed = 0;
for (const [name, command, args] of checks) {
  const startedMs = performance.now();
  const result = spawnSync(command, args, { cwd: root, encoding: 'utf8', env });
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  if (result.status === 0) console.log(`  ok      ${name} (${seconds} s)`);
  else {
    failed++;
    console.log(
      `  FAILED  ${name} (${seconds} s)\n${result.stdout ?? ''}${result.stderr ?? ''}${result.error?.message ?? ''}`,
    );
  }
}
console.log(`checks: ${checks.length - failed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
