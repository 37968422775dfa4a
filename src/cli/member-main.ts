/** The entry point of a member process: `KIND --config FILE`. `host/member-program.ts` bundles it with its imports. */
import { applyRuntimeFlags } from '../lib/runtime-tuning/runtime-flags.ts';
import { describeError } from './cli-error.ts';

const [kind, , config = ''] = process.argv.slice(2);
applyRuntimeFlags(kind);
try {
  if (kind === 'master') await (await import('./master-user/enter.ts')).enterMasterUser(config);
  // Each kind of member imports only its own code.
  if (kind === 'agent') await (await import('./commands/agent.ts')).agent({ config });
  else if (kind === 'master') await (await import('./commands/master.ts')).master({ config });
  else if (kind === 'lb') await (await import('./commands/lb.ts')).lb({ config });
  else throw new Error(`unknown member kind "${kind}"`);
} catch (error) {
  process.stderr.write(`trimast: ${describeError(error)}\n`);
  process.exitCode = 1;
}
