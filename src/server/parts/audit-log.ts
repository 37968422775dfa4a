/** Makes this master's audit log, if it has one, available to LogPipelines until the master stops. */
import { systemClock } from '../../lib/clock.ts';
import { sendAuditLog } from '../log-events/audit.ts';
import { handOverToNodes } from '../log-events/hand-over.ts';
import type { Api } from './api.ts';
import type { MasterContext } from './part.ts';

export function followAuditLog({ config, self, logger, ending }: MasterContext, { client, agents }: Api): void {
  const file = config.apiServer?.audit?.log?.path;
  if (file === undefined || file === '-') return;
  sendAuditLog({
    master: self.name,
    file,
    dataDir: config.dataDir,
    handOver: handOverToNodes({ client, agents }),
    client,
    clock: systemClock,
    logger: logger.child({ part: 'audit-log' }),
    signal: ending,
  });
}
