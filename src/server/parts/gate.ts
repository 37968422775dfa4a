/**
 * The gate applies revocation, limits and audit to requests on all client ports of this master. It stops after the
 * ports, so that the audit log includes their last calls.
 */
import { createAuditor } from '../../apiserver/audit/index.ts';
import { Fairness } from '../../apiserver/fairness/index.ts';
import { Gate } from '../../apiserver/gate/index.ts';
import { systemClock } from '../../lib/clock.ts';
import type { Serving } from '../../lib/cluster-protocol/serving.ts';
import type { ReadableStore } from './encryption.ts';
import type { Members } from './members.ts';
import type { MasterContext, Part } from './part.ts';

export interface GatePart extends Part {
  readonly gate: Gate;
}

export function startGate(
  { config, logger, ending }: MasterContext,
  { objects }: ReadableStore,
  { revocations, directory }: Members,
  serving?: Serving,
): GatePart {
  const audit = config.apiServer?.audit;
  const auditor = audit && createAuditor(audit, systemClock, logger.child({ part: 'audit' }));
  const gate = new Gate({
    revocations,
    auditor,
    serving,
    fairness: new Fairness({ store: objects, clock: systemClock }),
  });
  revocations.watch(() => gate.closeRevokedConnections(), ending);
  directory.onChange(() => gate.closeRevokedConnections());
  return { name: 'gate', gate, stop: async () => auditor?.close() };
}
