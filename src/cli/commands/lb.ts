/** `trimast lb --config F`: the load balancer in front of the masters, until SIGTERM or SIGINT. */
import { startLoadBalancer } from '../../lb/load-balancer.ts';
import { createLogger } from '../../lib/logger.ts';
import { tidyUpAfterStart } from '../after-start.ts';
import { readLoadBalancerConfig } from '../config-file.ts';
import { predecessorsEnd } from '../host/predecessor.ts';
import { watchConfig } from '../watch-config.ts';

export async function lb(options: { config: string }): Promise<void> {
  const read = () => readLoadBalancerConfig(options.config);
  const config = read();
  tidyUpAfterStart();
  const logger = createLogger('lb');
  const balancer = await startLoadBalancer(config, logger, predecessorsEnd());
  const unwatch = watchConfig(options.config, read, ({ backends }) => {
    try {
      balancer.setBackends(backends);
      logger.info({ backends }, 'backends updated');
    } catch (error) {
      logger.warn({ error: String(error) }, 'the new configuration is invalid and was ignored');
    }
  });
  await new Promise<void>((resolve) => {
    process.once('SIGTERM', resolve);
    process.once('SIGINT', resolve);
  });
  unwatch();
  logger.info('stopping');
  await balancer.finish();
  await balancer.close();
}
