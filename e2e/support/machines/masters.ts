/** Masters on machines of their own, which see this repository and run from it: the first by `trimast init`, the others by the line that it prints. */
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { makeHostRoot } from './host-root.ts';
import { MachineSet } from './machine-set.ts';

const repository = resolve(import.meta.dirname, '../../..');
export const launcher = join(repository, 'trimast');
/** With what this host has compiled already: new machines would each begin with that. */
export const trimastCommand = [
  ...['env', `NODE_COMPILE_CACHE=${join(repository, 'node_modules/.cache/compile')}`, launcher],
] as const;
const masters = ['m1', 'm2', 'm3'];

/** What `output` tells to run on a new master, as somebody pastes it. */
export const joinLine = (output: string): string[] =>
  /trimast (join \S+ --token master\..*)/.exec(output)![1]!.trim().split(' ');

/** What workers need, and Node.js. */
export const workerPackages = [
  ...['containerd', 'runc', 'containernetworking-plugins', 'nftables', 'iproute2', 'mount', 'conntrack', 'catatonit'],
  ...['busybox-static', 'libatomic1', 'libstdc++6', 'e2fsprogs'],
];

/** A root folder for machines that may also be workers, of what this host has installed. */
export const makeWorkerRoot = (folder: string, morePackages: readonly string[] = []): Promise<void> =>
  makeHostRoot(folder, [...workerPackages, ...morePackages]);

/** In the machines the repository is read-only: what the launcher finds out on its first use, and what members run from, is made before. */
export async function buildProgram(): Promise<void> {
  await promisify(execFile)(launcher, ['version']);
  const program = join(repository, 'src/cli/host/member-program.ts');
  const build = `import(${JSON.stringify(program)}).then((it) => it.memberProgram())`;
  await promisify(execFile)(process.execPath, ['-e', build]);
  // Otherwise a master would try to build the dashboard at each start.
  const pages = JSON.stringify(join(repository, 'src/cli/dashboard/ensure-pages.ts'));
  await promisify(execFile)(process.execPath, ['-e', `import(${pages}).then((it) => it.ensurePages())`]);
}

/** Empty ones; `spares` are machines without a master. */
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

/** `init` are further arguments of that command. */
export async function installMasters(machines: MachineSet, ...init: readonly string[]): Promise<void> {
  await buildProgram();
  const [first, ...others] = masters;
  const line = joinLine(await machines.get(first!).must(launcher, 'init', ...init));
  await Promise.all(others.map((name) => machines.get(name).must(launcher, ...line)));
}
