/**
 * `trimast kubectl …`: runs the kubectl on PATH with this cluster's kubeconfig. Without kubectl, the commands in
 * `ownCommands` fall back to Trimast's equivalents, and the others fail.
 */

import { runInteractive } from '../../lib/process/start-program.ts';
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
  const env = { ...process.env, KUBECONFIG: reached.kubeconfig };
  const { code, signal, startError } = await runInteractive(program, args, { env });
  if (startError) throw new CliError(`run ${program}: ${startError.message}`, { cause: startError });
  process.exitCode = code ?? (signal === 'SIGINT' ? 130 : 143);
}
