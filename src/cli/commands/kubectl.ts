/**
 * `trimast kubectl …`: runs the kubectl on PATH with this cluster's kubeconfig. Without kubectl, the commands in
 * `ownCommands` fall back to Trimast's equivalents, and the others fail.
 */
import { spawn } from 'node:child_process';
import { CliError } from '../cli-error.ts';
import { findProgram } from '../host/detect-runtime.ts';
import type { DirOption } from '../local-cluster/open-cluster.ts';
import { reachCluster } from '../reach/index.ts';

const howToGet = 'kubectl is not on PATH. To install it, see https://kubernetes.io/docs/tasks/tools/.';
/** The kubectl commands that Trimast implements itself. */
const ownCommands = ['apply', 'get', 'delete', 'logs', 'scale'];

export async function kubectl(args: readonly string[], options: DirOption): Promise<void> {
  const reached = reachCluster(options);
  const program = findProgram('kubectl');
  const first = args[0] ?? '';
  if (!program) {
    if (!ownCommands.includes(first)) {
      const offer = `These commands work without kubectl: ${ownCommands.map((command) => `trimast ${command}`).join(', ')}.`;
      throw new CliError(`${howToGet} ${offer}`);
    }
    process.stderr.write(`${howToGet} Using "trimast ${first}" instead.\n`);
    const { createProgram } = await import('../program.ts');
    const where = reached.kind === 'folder' ? ['--dir', reached.paths.dir] : ['--kubeconfig', reached.kubeconfig];
    await createProgram().parseAsync([first, ...where, ...args.slice(1)], { from: 'user' });
    return;
  }
  const child = spawn(program, args, { stdio: 'inherit', env: { ...process.env, KUBECONFIG: reached.kubeconfig } });
  // The terminal sends Ctrl-C to kubectl too, so this process ignores it and exits after kubectl.
  const ignore = () => undefined;
  process.on('SIGINT', ignore);
  const forward = () => child.kill('SIGTERM');
  process.on('SIGTERM', forward);
  try {
    process.exitCode = await new Promise<number>((resolve, reject) => {
      child.once('error', (cause) => reject(new CliError(`run ${program}: ${cause.message}`, { cause })));
      child.once('exit', (code, signal) => resolve(code ?? (signal === 'SIGINT' ? 130 : 143)));
    });
  } finally {
    process.off('SIGINT', ignore);
    process.off('SIGTERM', forward);
  }
}
