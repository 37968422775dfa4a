/** The values that every step of starting a containerd node needs. */

import { type Clock, systemClock } from '../../lib/clock.ts';
import { checkMasterIdentity, type TlsFiles } from '../../lib/grpc/service.ts';
import type { Logger } from '../../lib/logger.ts';
import { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { reloadingClientCredentials } from '../../lib/tls/reloading-credentials.ts';
import type { AgentConfig } from '../config.ts';
import { dataPaths, type NodeAgent } from '../node-agent.ts';
import type { MasterList } from '../session/master-list.ts';

export interface StartContext {
  readonly config: AgentConfig;
  readonly runtime: Extract<AgentConfig['runtime'], { kind: 'containerd' }>;
  readonly paths: ReturnType<typeof dataPaths>;
  readonly masters: MasterList;
  readonly certificates: ReloadingCertificates;
  readonly credentials: ReturnType<typeof reloadingClientCredentials>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Resolves to the node agent once it has started. The components that start before it use this to reach it. */
  readonly whenStarted: Promise<NodeAgent>;
  /** Returns undefined until the node agent has started. */
  agent(): NodeAgent | undefined;
  setAgent(agent: NodeAgent): void;
}

export function createContext(config: AgentConfig, masters: MasterList, logger: Logger): StartContext {
  if (config.runtime.kind !== 'containerd') throw new Error("this node's runtime is not containerd");
  const certificates = reloading(config.tls, logger);
  const started = Promise.withResolvers<NodeAgent>();
  let current: NodeAgent | undefined;
  return {
    config,
    runtime: config.runtime,
    paths: dataPaths(config.dataDir),
    masters,
    certificates,
    credentials: reloadingClientCredentials(certificates, checkMasterIdentity),
    clock: systemClock,
    logger,
    whenStarted: started.promise,
    agent: () => current,
    setAgent(agent) {
      current = agent;
      started.resolve(agent);
    },
  };
}

export function reloading(files: TlsFiles, logger: Logger): ReloadingCertificates {
  return new ReloadingCertificates(files, (problem) => logger.error({ problem }, 'certificates'));
}
