/** The command line for test machines. See README.md. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { MachineCloud } from './cloud.ts';
import { MachineSet } from './machine-set.ts';
import { buildProgram, makeWorkerRoot } from './masters.ts';
import { ensureRoot } from './root-folder.ts';

const usage = `usage: machines.ts [--dir FOLDER] COMMAND
  up [--machines 3] [--from-host | --root FOLDER] [--suite bookworm] [--package NAME]... [--init PROGRAM] [--host-folder FOLDER]...
     [--lose-unsynced-writes]
  run MACHINE COMMAND...     in a machine; sh for a shell
  client COMMAND...          a program of this host, in their network
  off|on|burn|unplug|plug-in MACHINE...|all
  status
  cloud --join 'trimast join ADDRESS --token T' [--max 5] [--cpus N] [--memory MIB]
                             stays, and gives a cluster machines as it needs them (docs/integrate/clouds.md)
  down                       all of it is removed`;
const repository = resolve(import.meta.dirname, '../../..');

async function main(args: string[]): Promise<number> {
  let dir = '/tmp/machines';
  if (args[0] === '--dir') [, dir = dir] = args.splice(0, 2);
  const [command, ...rest] = args;
  if (command === 'up') return up(dir, rest);
  if (command === undefined || /^(-h|--help|help)$/.test(command)) {
    console.log(usage);
    return 0;
  }
  const set = MachineSet.open(dir);
  const chosen = () => (rest[0] === 'all' ? set.machines : rest.map((name) => set.get(name)));
  const each = async (action: (machine: MachineSet['machines'][number]) => Promise<void>) => {
    await Promise.all(chosen().map(action));
    return 0;
  };
  switch (command) {
    case 'run':
      return pass(set.get(rest[0] ?? '').entering(rest.length > 1 ? rest.slice(1) : ['sh']));
    case 'client':
      return pass(set.asClient(rest));
    case 'on':
      return each((machine) => machine.powerOn());
    case 'off':
      return each((machine) => machine.powerOff());
    case 'burn':
      return each((machine) => machine.burn());
    case 'unplug':
      return each((machine) => machine.unplug());
    case 'plug-in':
      return each((machine) => machine.plugIn());
    case 'status':
      for (const { name, address, isOn } of set.machines) console.log(`${name}\t${address}\t${isOn ? 'on' : 'off'}`);
      return 0;
    case 'cloud':
      return cloud(set, rest);
    case 'down':
      await set.remove();
      return 0;
    default:
      throw new Error(`unknown command ${command}\n${usage}`);
  }
}

async function up(dir: string, args: string[]): Promise<number> {
  const text = { type: 'string' } as const;
  const texts = { type: 'string', multiple: true } as const;
  const { values } = parseArgs({
    args,
    options: {
      ...{ machines: text, root: text, suite: text, package: texts, init: text, 'host-folder': texts },
      'from-host': { type: 'boolean' },
      'lose-unsynced-writes': { type: 'boolean' },
    },
  });
  const { suite = 'bookworm', package: packages = [] } = values;
  const ownRoot = values['from-host'] ? join(dir, 'root') : undefined;
  const root = values.root ?? ownRoot ?? `/var/cache/trimast-machines/${[suite, ...packages].join('+')}`;
  if (ownRoot === undefined) await ensureRoot(root, { suite, packages });
  else if (!existsSync(ownRoot)) await makeWorkerRoot(ownRoot);
  const names = Array.from({ length: Number(values.machines ?? 3) }, (_, index) => `m${index + 1}`);
  const hostFolders = values['host-folder'] ?? [repository];
  const losesUnsyncedWrites = values['lose-unsynced-writes'] === true;
  const set = await MachineSet.create(dir, { names, root, init: values.init ?? '', hostFolders, losesUnsyncedWrites });
  for (const { name, address } of set.machines) console.log(`${name}\t${address}`);
  return 0;
}

async function cloud(set: MachineSet, args: string[]): Promise<number> {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({ args, options: { join: text, max: text, cpus: text, memory: text } });
  const { join: line, max = '5', cpus, memory } = values;
  if (line === undefined) throw new Error('--join: the line that "trimast token create" prints on a master');
  const given = new MachineCloud(set, {
    ...{ join: () => line, maxSize: Number(max), log: console.log },
    ...(cpus !== undefined && { cpus: Number(cpus) }),
    ...(memory !== undefined && { memoryMiB: Number(memory) }),
  });
  await buildProgram();
  await given.listen();
  console.log(`A cloud of up to ${max} machines listens at ${given.address}`);
  await Promise.race(['SIGINT', 'SIGTERM'].map((signal) => once(process, signal)));
  given.close();
  return 0;
}

/** Runs a command with this process's standard streams, and returns its exit code. */
function pass([program, ...args]: string[]): Promise<number> {
  return new Promise((done, failed) => {
    const child = spawn(program!, args, { stdio: 'inherit' });
    child.once('error', failed);
    child.once('close', (code) => done(code ?? 128));
  });
}

process.exitCode = await main(process.argv.slice(2)).catch((error: Error) => {
  console.error(`machines: ${error.message}`);
  return 1;
});
