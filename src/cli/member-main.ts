/** `KIND --config FILE`, as `trimast up` starts members: `host/member-program.ts` makes one program of this and all that it needs. */
import { applyRuntimeFlags } from '../lib/runtime-tuning/runtime-flags.ts';
import { describeError } from './cli-error.ts';

const [kind, , config = ''] = process.argv.slice(2);
applyRuntimeFlags(kind);
try {
  if (kind === 'master') await (await import('./master-user/enter.ts')).enterMasterUser(config);
  // What one kind of member needs is loaded by no other.
  if (kind === 'agent') await (await import('./commands/agent.ts')).agent({ config });
  else if (kind === 'master') await (await import('./commands/master.ts')).master({ config });
  else if (kind === 'lb') await (await import('./commands/lb.ts')).lb({ config });
  else throw new Error(`there is no member of the kind "${kind}"`);
} catch (error) {
  process.stderr.write(`trimast: ${describeError(error)}\n`);
  process.exitCode = 1;
}
