/**
 * Returns the leader loop that creates what every cluster needs: default objects, the published authentication info,
 * the ServiceCIDR, and the cluster's own Services.
 */
import { readFileSync } from 'node:fs';
import { keepAuthenticationInfo } from '../../../apiserver/authentication/authentication-info.ts';
import { ensureBootstrapObjects } from '../../../apiserver/bootstrap.ts';
import { systemClock } from '../../../lib/clock.ts';
import { frontProxyName } from '../../../pki/identities.ts';
import { ensureDnsService } from '../../dns-service.ts';
import type { LeaderLoop } from '../../leader-loops.ts';
import { ensureServiceCidr } from '../../service-ranges.ts';
import type { Members } from '../members.ts';
import type { MasterContext } from '../part.ts';
import { serviceKeeper } from './kubernetes-service.ts';

export function bootstrap(
  master: MasterContext,
  members: Members,
  keepService = serviceKeeper(master, members),
): LeaderLoop {
  const { config, clusterLogger } = master;
  return {
    name: 'bootstrap',
    async start(context) {
      await ensureBootstrapObjects(context.client);
      const requestHeader = config.frontProxy && {
        caPem: readFileSync(config.frontProxy.caFile, 'utf8'),
        allowedName: frontProxyName,
      };
      const clientCaPem = readFileSync(config.tls.caFile, 'utf8');
      await keepAuthenticationInfo(context.client, { clientCaPem, requestHeader }, new Date());
      await ensureServiceCidr(context.client, config.network.serviceCidr, systemClock.nowMs());
      await keepService(context);
      await ensureDnsService(context.client, config.network, clusterLogger);
    },
  };
}
