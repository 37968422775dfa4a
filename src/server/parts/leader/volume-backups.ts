/** The leader's loop for backups, restores and moves of local volumes. */
import { json } from 'node:stream/consumers';
import { canonicalJson } from '../../../api/canonical-json.ts';
import type { CustomResourceDefinition } from '../../../api/generated/types/apiextensions-v1.ts';
import type { PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { isReason } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import { volumeBackupDefinitions } from '../../../api/volume-backups/definitions.ts';
import {
  backupResources,
  policyName,
  type VolumeBackup,
  type VolumeBackupPolicy,
} from '../../../api/volume-backups/types.ts';
import { nodeEndpoint } from '../../../apiserver/streaming/agent-endpoint.ts';
import { runBackupController } from '../../../backup/volumes/backup-controller.ts';
import type { VolumeBackupContext } from '../../../backup/volumes/context.ts';
import { addBackupMetrics } from '../../../backup/volumes/health.ts';
import type { CallJob } from '../../../backup/volumes/jobs.ts';
import { runRoomWarnings } from '../../../backup/volumes/room-warnings.ts';
import { runTransferController } from '../../../backup/volumes/transfer-controller.ts';
import type { Informer } from '../../../client/informer.ts';
import type { InformerSet } from '../../../client/informer-set.ts';
import type { LeaderContext } from '../../../client/types.ts';
import { systemClock as clock } from '../../../lib/clock.ts';
import type { Logger } from '../../../lib/logger.ts';
import { metrics } from '../../../lib/metrics/registry.ts';
import { levels } from '../../cluster-version/levels.ts';
import type { Trial } from '../../cluster-version/trial.ts';
import type { LeaderLoop } from '../../leader-loops.ts';
import type { Api } from '../api.ts';

const definitions = { group: 'apiextensions.k8s.io', version: 'v1', resource: 'customresourcedefinitions' } as const;
/** The timeout of one call. An agent normally responds within a few seconds, even while the job is still running. */
const answerTimeoutMs = 30_000;
const maxAnswerBytes = 64 * 1024;

type Agents = Pick<Api, 'agents' | 'findNode'>;

export function volumeBackups(
  api: Agents,
  informersOf: (context: LeaderContext) => InformerSet,
  logger: Logger,
  identity?: () => string,
  trial?: Trial,
): LeaderLoop {
  let leading: InformerSet | undefined;
  const read = () => ({
    policy: leading?.of<VolumeBackupPolicy>(backupResources.policies).get(policyName),
    backups: leading?.of<VolumeBackup>(backupResources.backups).list() ?? [],
    claims: leading?.of<PersistentVolumeClaim>(resources.persistentVolumeClaims).list(),
  });
  addBackupMetrics(metrics, read, () => clock.nowMs());
  return {
    name: 'volume-backups',
    async start(leader) {
      const { signal } = leader;
      const informers = informersOf(leader);
      await untilServed(informers.of(definitions));
      await trial?.sync();
      if (signal.aborted) return;
      leading = informers;
      signal.addEventListener('abort', () => {
        leading = undefined;
      });
      const context: VolumeBackupContext = {
        ...{ informers, signal, clock, logger, cluster: identity?.(), call: jobCaller(api, signal) },
        client: leader.clientOf?.('volume-backup-controller') ?? leader.client,
        isOnTrial: () => trial?.holdsBack(levels.version03) ?? false,
        endpointOf: (node) => nodeEndpoint(node, node.metadata!.name!),
      };
      for (const run of [runBackupController, runTransferController, runRoomWarnings])
        run(context).catch((error: unknown) =>
          logger.error({ err: error }, 'controller stopped unexpectedly: this is a bug'),
        );
    },
  };
}

/**
 * Waits for the current CRDs, which the bootstrap loop may still be writing in a new or upgraded cluster. An old CRD
 * would drop new fields.
 */
function untilServed(informer: Informer<CustomResourceDefinition>): Promise<void> {
  const schemaOf = ({ spec }: CustomResourceDefinition) => canonicalJson(spec.versions[0]?.schema);
  const isServed = (wanted: CustomResourceDefinition) => {
    const found = informer.get(wanted.metadata!.name!);
    const isEstablished = found?.status?.conditions?.some((one) => one.type === 'Established' && one.status === 'True');
    return found !== undefined && isEstablished && schemaOf(found) === schemaOf(wanted);
  };
  return new Promise((resolve) => {
    const look = () => void (volumeBackupDefinitions.every(isServed) && resolve());
    informer.addHandler({ add: look, update: look });
  });
}

function jobCaller({ agents, findNode }: Agents, ended: AbortSignal): CallJob {
  return async (node, id, job) => {
    const response = await agents
      .get(nodeEndpoint(await findNode(node), node), {
        method: 'POST',
        path: `/volumeJobs/${id}`,
        headers: { 'content-type': 'application/json' },
        body: Buffer.from(JSON.stringify(job)),
        signal: AbortSignal.any([ended, AbortSignal.timeout(answerTimeoutMs)]),
      })
      .catch((cause: unknown) => {
        if (!isReason(cause, 'NotFound')) throw cause;
        throw new Error(`node "${node}" has no local storage, or its agent needs an upgrade`, { cause });
      });
    if (Number(response.headers['content-length']) <= maxAnswerBytes) return (await json(response)) as never;
    response.destroy();
    throw new Error(`the response of node "${node}" has no Content-Length, or is larger than ${maxAnswerBytes} bytes`);
  };
}
