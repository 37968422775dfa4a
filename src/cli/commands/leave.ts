/**
 * `trimast leave`: removes this host from the cluster. Its node is drained first, and then its master is removed from
 * the membership. The only master of a cluster cannot leave.
 */
import { readFileSync } from 'node:fs';
import { HttpsTransport } from '../../client/https-transport.ts';
import { ClusterService } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { settleOutcome } from '../../lib/async/settle-outcome.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { renameDurablySync } from '../../lib/fs/durable-file.ts';
import type { AgentConfig } from '../../node-agent/config.ts';
import { dataPaths } from '../../node-agent/data-paths.ts';
import { MasterList } from '../../node-agent/session/master-list.ts';
import type { MasterConfig } from '../../server/config.ts';
import { machinePorts } from '../../server/join/machine-ports.ts';
import type { LeaveAnswer } from '../../server/join/types.ts';
import { loadMasterConfig } from '../../server/load-config.ts';
import { CliError } from '../cli-error.ts';
import { callMasters, callTimeoutMs, listMembers, wasRemoved } from '../install/call-masters.ts';
import { identityFrom } from '../install/identity.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { refuse } from '../install/prepare.ts';
import { nodeCertificateName } from '../install/render-machine.ts';
import { machineServices } from '../install/services.ts';
import { parseLife } from '../install/token-life.ts';
import { describeUserData, findUserData, hasVolumes } from '../install/user-data.ts';
import { withLock } from '../local-cluster/lock.ts';
import { Progress } from '../progress.ts';
import { confirmRecovery } from '../recovery/confirm.ts';

const pollMs = 500;
/** How long `--force` waits for volumes to be unmounted and detached after the pods have stopped. */
const forcedCleanupMs = 30_000;

export interface LeaveOptions {
  readonly force?: boolean | undefined;
  readonly yes?: boolean | undefined;
  readonly timeout: string;
}

export async function leave(options: LeaveOptions): Promise<void> {
  const progress = new Progress();
  const paths = new MachinePaths();
  const timeoutMs = parseLife(options.timeout);
  if (timeoutMs === undefined)
    throw new CliError(`--timeout ${options.timeout}: expected a duration such as 5m`, { exitCode: 2 });
  refuse(process.getuid?.() === 0 ? undefined : 'only root may do this: sudo trimast leave');
  refuse(
    paths.isMaster || paths.isWorker ? undefined : 'this machine belongs to no cluster: there is nothing to leave',
  );
  await withLock(paths.lockFile, async () => {
    const services = machineServices(paths);
    const master = paths.isMaster ? loadMasterConfig(paths.masterConfig) : undefined;
    // Refuses if this is the only master. The check comes before any pod is evicted, so that a refusal changes nothing.
    if (master) await refuseIfNeeded(master);
    if (paths.isWorker) {
      const agent = JSON.parse(readFileSync(paths.agentConfig, 'utf8')) as AgentConfig;
      await offerMove(paths, agent.nodeName, options, progress);
      await emptyNode(paths, agent, { force: options.force === true, timeoutMs }, progress);
    }
    if (master) {
      const remove = () =>
        callMasters(master, (client) =>
          client.unary(
            ClusterService.method.changeMembership,
            { change: { case: 'remove', value: BigInt(master.memberId) } },
            { deadline: Date.now() + callTimeoutMs },
          ),
        );
      if (!(await wasRemoved(master))) await settleOutcome(remove, () => wasRemoved(master));
      progress.done(`${master.name} is no master any more`);
    }
    await services.stop();
    // Renames the configuration files, so that nothing restarts the services and `reset` needs no `--force`.
    for (const file of [paths.masterConfig, paths.agentConfig].filter((_, index) =>
      index === 0 ? paths.isMaster : paths.isWorker,
    ))
      renameDurablySync(file, `${file}.left`);
    progress.done('its programs have ended');
  });
  progress.line('This machine has left. After "trimast reset", which keeps volumes, it can join again.');
}

/**
 * Warns about data on this host before anything changes, because a volume can only be moved while its node is in the
 * cluster. @throws CliError if the user declines
 */
async function offerMove(paths: MachinePaths, node: string, options: LeaveOptions, progress: Progress): Promise<void> {
  const data = findUserData(paths);
  if (data.length === 0) return;
  progress.line(`This data stays on the machine:\n${describeUserData(data)}`);
  progress.line(`Pods that have no other copy of it wait until the machine joins again as ${node}.`);
  if (!hasVolumes(data)) return;
  const move = `"trimast volume move --from ${node}"`;
  progress.line(`To take the volumes to other nodes, run ${move} on a master while ${node} is in the cluster.`);
  // Asks only at a terminal, and not with --yes or --force. Scripts need no prompt, since leaving deletes no data.
  if (options.yes || options.force || !process.stdin.isTTY) return;
  if (!(await confirmRecovery('Leave without moving the volumes?')))
    throw new CliError(`nothing was changed. Run ${move}, then "trimast leave" again`);
}

/**
 * Asks the masters to drain and remove the node, and polls until that is done. Disruption budgets can make this slow.
 */
async function emptyNode(
  paths: MachinePaths,
  agent: AgentConfig,
  { force, timeoutMs }: { readonly force: boolean; readonly timeoutMs: number },
  progress: Progress,
): Promise<void> {
  const identity = identityFrom(paths, nodeCertificateName(agent.nodeName));
  const deadlineMs = performance.now() + timeoutMs;
  const masters = new MasterList(agent.masters, dataPaths(paths.agentData).masters).orderFor(agent.nodeName);
  let told = -1;
  let toldAttachments = '';
  let cleanupDeadlineMs = deadlineMs;
  let hasReachedCleanup = false;
  let requestsWithoutWait = 0;
  for (let turn = 0; ; turn++) {
    const waitsForVolumes = !force || performance.now() < cleanupDeadlineMs;
    const host = masters[turn % masters.length]!.replace(/:\d+$/, '');
    const transport = new HttpsTransport({
      ...identity,
      server: `https://${host}:${machinePorts.api}`,
      namespace: 'default',
    });
    let answer: LeaveAnswer | undefined;
    let reason = '';
    try {
      const body = JSON.stringify({ node: agent.nodeName, force, waitsForVolumes });
      const bytes = await transport.send({ method: 'POST', path: '/trimast/leave', body, timeoutMs: callTimeoutMs });
      answer = JSON.parse(bytes.toString('utf8')) as LeaveAnswer;
    } catch (error) {
      reason = (error as Error).message;
    } finally {
      transport.close();
    }
    if (answer?.done) return progress.done(`node ${agent.nodeName} has no pods and is no longer part of the cluster`);
    if (answer && answer.unmanaged.length > 0)
      throw new CliError(
        `no controller would recreate these pods: ${answer.unmanaged.join(', ')}. Delete them, or use --force`,
      );
    if (answer?.attachments) {
      const attachments = answer.attachments.join('; ');
      if (attachments !== toldAttachments) process.stderr.write(`trimast: waiting for ${attachments}\n`);
      toldAttachments = attachments;
    } else if (answer && answer.pods.length !== told) {
      told = answer.pods.length;
      progress.done(`${told} pods are still here`);
    }
    const endsWaitItself = force && waitsForVolumes && answer?.isCleaningUp === true;
    if (endsWaitItself) cleanupDeadlineMs = Math.min(cleanupDeadlineMs, performance.now() + forcedCleanupMs);
    hasReachedCleanup ||= endsWaitItself;
    if (!waitsForVolumes) requestsWithoutWait++;
    // Once the cleanup has begun, `--force` fails only after it has tried every master without waiting for volumes.
    const triesAgain = hasReachedCleanup && requestsWithoutWait < masters.length;
    if (performance.now() > deadlineMs && !triesAgain)
      throw new CliError(
        answer
          ? describeTimeout(answer)
          : `the request to drain the node failed: ${reason}. The node may already be cordoned ("kubectl uncordon" undoes that); try again`,
      );
    await sleep(pollMs);
  }
}

function describeTimeout({ pods, attachments }: LeaveAnswer): string {
  const advice = 'stays cordoned ("kubectl uncordon" undoes that); try again, or use --force';
  return attachments
    ? `these volumes are still attached: ${attachments.join('; ')}. The node ${advice} to leave anyway, after which they may take about 7 minutes to reach another node`
    : `the node still has pods: ${pods.join('; ')}. It ${advice}`;
}

async function refuseIfNeeded(config: MasterConfig): Promise<void> {
  if ((await listMembers(config)).some(({ record }) => record?.id !== BigInt(config.memberId))) return;
  throw new CliError(
    'this is the only master: it cannot leave. "trimast reset --force" destroys the cluster and removes its state',
  );
}
