import * as grpc from '@grpc/grpc-js';
import { ClusterService, type RestartResponse } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { GrpcClient } from '../../lib/grpc/service.ts';
import { CliError, describeError } from '../cli-error.ts';
import type { Progress } from '../progress.ts';
import { credentialsOf } from '../reach/call-master.ts';
import type { ReachedCluster, ReachedMaster } from '../reach/index.ts';
import { leaderOf, MasterQuestions } from '../reach/master-questions.ts';
import { leaderLast, type Restarted, reasonToWait } from './order.ts';
import { told } from './told.ts';
import type { UpgradeRequest } from './upgrade-machines.ts';
import { waitUntilWell } from './wait-until-well.ts';

const answerTimeoutMs = 10_000;
/**
 * How long to wait for all masters to be healthy before the first restart. It allows a just-repaired master to start,
 * and a busy one to respond.
 */
const firstTimeoutMs = 30_000;

/**
 * Restarts the masters, followers first.
 * @throws CliError if the masters are not all healthy in time, before or after a restart, or if a restart request fails
 */
export async function upgradeMasters(
  reached: ReachedCluster,
  { all, timeoutMs, prepare }: UpgradeRequest,
  progress: Progress,
): Promise<void> {
  const masters = await reached.masters();
  const questions = new MasterQuestions(masters, reached.identity);
  const untilWell = (when: string, limitMs: number, restarted?: Restarted) =>
    waitUntilWell(
      {
        reason: async () => reasonToWait(masters, await questions.askAll(), restarted),
        timeoutMs: limitMs,
        when,
        advice:
          'For details, read that master\'s log: "journalctl -u trimast-master" on its machine, or /var/log/trimast/master.log without systemd',
      },
      progress,
    );
  try {
    await untilWell('before the first master was restarted', firstTimeoutMs);
    if (prepare) {
      await prepare();
      // A backup can take minutes, in which a master may have failed.
      await untilWell('before the first master was restarted', firstTimeoutMs);
    }
    const before = await questions.askAll();
    for (const master of leaderLast(masters, leaderOf(before.values())?.name)) {
      const answer = await restartMaster(reached, master, !all);
      const restarted = { name: master.name, beganMs: before.get(master.name)?.beganMs };
      if (answer.restarts) await untilWell(`after ${master.name} was told to restart`, timeoutMs, restarted);
      progress.done(told(`master ${master.name}`, answer));
    }
  } finally {
    questions.close();
  }
}

/** @throws CliError when the restart request fails or is refused */
export async function restartMaster(
  { identity }: Pick<ReachedCluster, 'identity'>,
  { name, grpcAddress }: ReachedMaster,
  onlyIfOutdated: boolean,
): Promise<RestartResponse> {
  const client = new GrpcClient(ClusterService, grpcAddress, credentialsOf(identity));
  try {
    const deadline = Date.now() + answerTimeoutMs;
    return await client.unary(ClusterService.method.restart, { onlyIfOutdated }, { deadline });
  } catch (error) {
    if ((error as grpc.ServiceError).code === grpc.status.UNIMPLEMENTED) {
      throw new CliError(
        `${name} runs a version that cannot restart itself: restart the master on its machine (with systemd: "systemctl restart trimast-master"), then run "trimast upgrade" again`,
      );
    }
    if ((error as grpc.ServiceError).code === grpc.status.FAILED_PRECONDITION) {
      throw new CliError(
        `${name} was not restarted: ${(error as grpc.ServiceError).details}. Fix that, then run "trimast upgrade" again. No further member was restarted`,
      );
    }
    throw new CliError(
      `the restart request to ${name} failed: ${describeError(error)}. No further member was restarted`,
    );
  } finally {
    client.close();
  }
}
