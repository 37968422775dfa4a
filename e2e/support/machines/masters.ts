/**
 * Installs masters on separate machines that run from this repository. The first uses `trimast init`, and the others
 * the join command that it prints.
 */
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { makeHostRoot } from './host-root.ts';
import { MachineSet } from './machine-set.ts';

const repository = resolve(import.meta.dirname, '../../..');
export const launcher = join(repository, 'trimast');
/**
 * The `trimast` command for use in a machine. It uses this host's compile cache, so that new machines need not each
 * compile the sources.
 */
export const trimastCommand = [
  ...['env', `NODE_COMPILE_CACHE=${join(repository, 'node_modules/.cache/compile')}`, launcher],
] as const;
const masters = ['m1', 'm2', 'm3'];

/** Extracts the arguments of the join command for a master from `output`. */
export const joinLine = (output: string): string[] =>
  /trimast (join \S+ --token master\..*)/.exec(output)![1]!.trim().split(' ');

/** The packages that workers and Node.js need. */
export const workerPackages = [
  ...['containerd', 'runc', 'containernetworking-plugins', 'nftables', 'iproute2', 'mount', 'conntrack', 'catatonit'],
  ...['busybox-static', 'libatomic1', 'libstdc++6', 'e2fsprogs'],
];

/** Builds a root directory for machines that can be workers, from this host's installed packages. */
export const makeWorkerRoot = (folder: string, morePackages: readonly string[] = []): Promise<void> =>
  makeHostRoot(folder, [...workerPackages, ...morePackages]);

/**
 * Builds the launcher's cache and the program that masters and agents run. This must be done beforehand, because the
 * repository is read-only inside the machines.
 */
export async function buildProgram(): Promise<void> {
  await promisify(execFile)(launcher, ['version']);
  const program = join(repository, 'src/cli/host/member-program.ts');
  const build = `import(${JSON.stringify(program)}).then((it) => it.memberProgram())`;
  await promisify(execFile)(process.execPath, ['-e', build]);
  // Builds the dashboard too, because a master would otherwise try to build it at each start.
  const pages = JSON.stringify(join(repository, 'src/cli/dashboard/ensure-pages.ts'));
  await promisify(execFile)(process.execPath, ['-e', `import(${pages}).then((it) => it.ensurePages())`]);
}

/** Creates empty machines for three masters. `spares` names additional machines. */
export async function makeMachines(
  folder: string,
  spares: readonly string[] = [],
  { losesUnsyncedWrites = false } = {},
): Promise<MachineSet> {
  const root = join(folder, 'root');
  mkdirSync(root);
  await makeHostRoot(root, ['libatomic1', 'libstdc++6', 'iproute2']);
  const options = { names: [...masters, ...spares], root, hostFolders: [repository], losesUnsyncedWrites };
  return MachineSet.create(join(folder, 'set'), options);
}

/** Runs `trimast init` with the extra arguments `init` on the first master, and joins the other masters. */
export async function installMasters(machines: MachineSet, ...init: readonly string[]): Promise<void> {
  await buildProgram();
  const [first, ...others] = masters;
  const line = joinLine(await machines.get(first!).must(launcher, 'init', ...init));
  await Promise.all(others.map((name) => machines.get(name).must(launcher, ...line)));
}
