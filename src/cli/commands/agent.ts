/**
 * `trimast agent --config F`: runs a node's agent until SIGTERM, SIGINT or a restart request. Pods keep running when it
 * stops.
 */

import { checkNextStart } from '../../lib/config/check-next-start.ts';
import { refuseEmptyFiles } from '../../lib/fs/empty-file.ts';
import { createLogger, flushLog } from '../../lib/logger.ts';
import { beginAnew } from '../../lib/process/program.ts';
import { useSmallPools } from '../../lib/runtime-tuning/buffer-pool.ts';
import { quietCollector } from '../../lib/runtime-tuning/idle-gc.ts';
import { useTlsPolicy } from '../../lib/tls/server-policy.ts';
import { startAgent } from '../../node-agent/agent.ts';
import { tidyUpAfterStart } from '../after-start.ts';
import { readAgentConfig } from '../config-file.ts';
import { loadLateParts } from '../host/late-parts.ts';
import { catchUp } from '../install/catch-up.ts';
import { updateAgentUnit } from '../install/update-agent-unit.ts';
import { watchConfig } from '../watch-config.ts';

/** The time allowed for the response to a restart request to be sent. */
const answerMs = 100;

export async function agent(options: { config: string }): Promise<void> {
  useSmallPools();
  const read = () => readAgentConfig(options.config);
  const logger = createLogger('agent');
  refuseEmptyFiles([options.config]);
  if (await catchUp(options.config, read(), logger))
    logger.info('the registry configuration was updated, so this node can now pull images from other nodes');
  await updateAgentUnit(options.config, logger);
  const config = read();
  refuseEmptyFiles([config.tls.caFile]);
  useTlsPolicy(config.tlsPolicy);
  tidyUpAfterStart(quietCollector());
  loadLateParts(async () => {
    await import('../../lib/tls/explain-connection.ts');
    await import('../../node-agent/static-pods/manifest.ts');
    await import('../../node-agent/devices/cdi-support.ts');
    await import('../../node-agent/devices/dra/index.ts');
    await import('../../node-agent/devices/plugins/index.ts');
    await import('../../node-agent/devices/plugins/registration.ts');
    await import('../../node-agent/devices/pod-resources.ts');
    (await import('../../api/schema/schema.ts')).builtInSchemas();
  });
  let restarts = false;
  let beginAgain = () => {};
  const running = await startAgent(config, logger, () => {
    checkNextStart(options.config, read);
    beginAgain();
  });
  const unwatch = watchConfig(options.config, read, ({ masters }) => running.setMasters(masters));
  await new Promise<void>((resolve) => {
    process.once('SIGTERM', resolve);
    process.once('SIGINT', resolve);
    beginAgain = () => {
      logger.info('restart requested');
      restarts = true;
      setTimeout(resolve, answerMs);
    };
  });
  unwatch();
  logger.info('stopping; pods keep running');
  await running.stop();
  if (restarts) beginAnew();
  flushLog();
  // Everything is stopped and flushed. Exits explicitly, so that a library's timer cannot keep the process alive.
  process.exit(0);
}
