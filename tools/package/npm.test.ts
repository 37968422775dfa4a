/** Tests the result of `npm install -g` from an `npm pack` file. npm packs a git clone in the same way. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { repository } from './bundle.ts';

const work = mkdtempSync(join(tmpdir(), 'trimast-npm-'));
const installed = join(work, 'lib/node_modules/trimast');
let files: string[];

beforeAll(() => {
  const options = { cwd: repository, encoding: 'utf8' } as const;
  const name = execFileSync('npm', ['pack', '--silent', '--pack-destination', work], options).trim();
  mkdirSync(installed, { recursive: true });
  const extract = ['-C', installed, '--strip-components=1', '-xvzf', join(work, name)];
  files = execFileSync('tar', extract, options).trim().split('\n');
}, 300_000);

afterAll(() => rmSync(work, { recursive: true }));

test('the package holds the sources, without tests, test data or development tools', () => {
  const paths = files.map((path) => path.replace('package/', ''));
  const folders = new Set(paths.map((path) => path.split('/')[0]));
  expect([...folders].sort()).toEqual([
    'LICENSE',
    'README.md',
    'examples',
    'package.json',
    'proto',
    'src',
    'tools',
    'trimast',
    'web',
  ]);
  expect(paths.filter((path) => /\.test\.ts$|testdata|fixtures|pages\.json$|^tools\/(?!node\/)/.test(path))).toEqual(
    [],
  );
});

test('package.json has no install or build script, which would make npm install the development dependencies', () => {
  const { scripts } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
  const building = ['preinstall', 'install', 'postinstall', 'build', 'prepack', 'prepare'];
  expect(building.filter((name) => name in scripts)).toEqual([]);
});

test('the command runs from its TypeScript sources inside node_modules', () => {
  symlinkSync(join(repository, 'node_modules'), join(installed, 'node_modules'));
  mkdirSync(join(work, 'bin'));
  const command = join(work, 'bin/trimast');
  symlinkSync('../lib/node_modules/trimast/trimast', command);
  const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}`, XDG_CACHE_HOME: join(work, 'cache') };
  const run = (...args: string[]) => execFileSync(command, args, { cwd: work, env, encoding: 'utf8' });
  expect(run('version')).toMatch(/^trimast \d/);
  expect(run('pki', 'init')).toContain('ca.crt');
});

test('programs can import trimast/client with its TypeScript types', () => {
  const cwd = join(work, 'lib');
  const program = `
    import { connect, kinds } from 'trimast/client';
    export async function replicasOf(name: string): Promise<number | undefined> {
      const cluster = await connect({ kubeconfig: '/nowhere/kubeconfig' });
      const { spec } = await cluster.get(kinds.deployments, { namespace: 'default', name });
      return spec?.replicas;
    }
    // @ts-expect-error: a Deployment has no such field
    export const wrong = async () => (await (await connect()).get(kinds.deployments, { name: 'a' })).spec?.sizes;
    replicasOf('web').catch(({ message }) => console.log(message));
  `;
  writeFileSync(join(cwd, 'program.mts'), program);
  const compiler = join(repository, 'node_modules/.bin/tsc');
  const options = ['--strict', '--noEmit', '--module', 'nodenext', '--target', 'es2024', '--types', 'node'];
  const roots = ['--typeRoots', join(repository, 'node_modules/@types')];
  const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}` };
  execFileSync(compiler, [...options, ...roots, 'program.mts'], { cwd, env, stdio: 'inherit' });
  const output = execFileSync(process.execPath, ['program.mts'], { cwd, env, encoding: 'utf8' });
  expect(output).toContain('/nowhere/kubeconfig');
});
