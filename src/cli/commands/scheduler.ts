/**
 * `trimast scheduler --kubeconfig F`: runs the scheduler against any Kubernetes API server, in place of its
 * kube-scheduler.
 */
import { InformerSet } from '../../client/informer-set.ts';
import { startScheduler } from '../../scheduler/scheduler.ts';
import { schedulerProfiles } from '../../server/check-config.ts';
import { CliError } from '../cli-error.ts';
import type { LoopOptions } from '../loops/loop-options.ts';
import { runLoops } from '../loops/run-loops.ts';

export interface SchedulerOptions extends LoopOptions {
  /** The path of a KubeSchedulerConfiguration file. */
  readonly config?: string | undefined;
}

export async function scheduler(options: SchedulerOptions): Promise<void> {
  const profiles = profilesOf(options);
  await runLoops(
    {
      name: 'scheduler',
      standsFor: 'kube-scheduler',
      async start({ client, signal, ...context }, _clients, logger) {
        const informers = new InformerSet({ client, signal, logger });
        await startScheduler({ ...context, client, signal }, { informers, profiles }, logger);
      },
    },
    options,
  );
}

function profilesOf({ config }: SchedulerOptions): ReturnType<typeof schedulerProfiles> {
  try {
    return schedulerProfiles(config, (message) => process.stderr.write(`trimast: ${message}\n`));
  } catch (cause) {
    throw new CliError(`--config ${config} cannot be used`, { cause, exitCode: 2 });
  }
}
