/**
 * `trimast recover` on a master of a multi-host cluster. It starts a single-master cluster in a new epoch from this
 * host's disk, and the other masters join afterwards. It cannot read other hosts' disks, so the operator chooses the
 * host.
 */
import { resolve } from 'node:path';
import { raftClusterId } from '../../server/cluster/cluster-identity.ts';
import { laterEpoch } from '../../server/offline/later-than-all.ts';
import { stateOfFolder } from '../../server/offline/state-folder.ts';
import { CliError } from '../cli-error.ts';
import { machineServices } from '../install/services.ts';
import { withLock } from '../local-cluster/lock.ts';
import { Progress } from '../progress.ts';
import { machineCluster } from '../reach/machine-cluster.ts';
import { leaderOf, MasterQuestions } from '../reach/master-questions.ts';
import type { MachineCluster } from '../reach/reached-cluster.ts';
import { beginOnMachine, sayHowOthersJoin } from './begin-on-machine.ts';
import { confirmRecovery } from './confirm.ts';
import { findCandidates, hasFormerData } from './find-candidates.ts';
import { type OtherMaster, planOnMachine, refusalByLife } from './machine-plan.ts';
import { type Candidate, chooseSource, describeSetAside, renderCandidates } from './plan.ts';

/** The roles of masters that have their state and can vote. */
const rolesWithData = ['leader', 'follower', 'candidate', 'pre-candidate'];

export interface RecoverMachineOptions {
  readonly yes?: boolean | undefined;
  readonly from?: string | undefined;
  readonly dryRun?: boolean | undefined;
}

export async function recoverMachine(reached: MachineCluster, options: RecoverMachineOptions): Promise<void> {
  const progress = new Progress();
  const { config, paths } = reached;
  const { name } = config;
  const services = machineServices(paths);
  const begun = await withLock(paths.lockFile, async () => {
    const life = await askOthers(reached);
    const refusal = refusalByLife({ name, ...life, hasFormerData: hasFormerData(config.dataDir) });
    if (refusal !== undefined) throw new CliError(refusal);
    const wasRunning = await services.isRunning('master');
    if (wasRunning) {
      progress.line(`${name} cannot work without a majority; stopping, so that its disk can be read.`);
      await services.end('master');
    }
    let done = false;
    try {
      const candidates = await findCandidates(name, config.dataDir, wasRunning);
      progress.line(renderCandidates(candidates));
      const report = choose(candidates, raftClusterId(config), life.others, options.from && resolve(options.from));
      const plan = planOnMachine({ name, raftClusterId: raftClusterId(config), report, others: life.others });
      if (plan.type === 'refuse') throw new CliError(plan.reason);
      const epoch = laterEpoch(Date.now(), config.epoch ?? 1);
      progress.line(`${name} will begin alone with this state, in epoch ${epoch}; other masters join it afterwards.`);
      for (const loss of [...describeSetAside(report), ...plan.losses]) progress.line(`  - ${loss}`);
      if (options.dryRun || !(options.yes || (await confirmRecovery()))) {
        progress.line(`No data was changed${options.dryRun ? ' (--dry-run)' : ''}.`);
        return false;
      }
      const state = await stateOfFolder(report.dataDir);
      progress.done(`read the disk: revision ${state.revision}`);
      await beginOnMachine(reached, services, state, epoch, progress);
      done = true;
    } finally {
      // Restarts the master if it was running and the recovery was declined or failed.
      if (!done && wasRunning) await services.start('master');
    }
    return true;
  });
  if (begun) await sayHowOthersJoin(machineCluster(paths), progress);
}

/**
 * Chooses the data to recover from. If none is usable, it usually returns the current data, so that the plan reports
 * what is wrong with it.
 * @throws CliError
 */
function choose(
  candidates: readonly Candidate[],
  clusterId: string,
  others: readonly OtherMaster[],
  fromDir?: string,
): Candidate {
  const { from = candidates[0]!, refusal } = chooseSource(candidates, clusterId, fromDir);
  if (refusal !== undefined) throw new CliError(refusal);
  const better = others.find(({ answer }) => answer && answer.lastIndex >= from.lastIndex);
  if (better && fromDir === undefined && (from.rebuilding || from.setAsideReason !== undefined))
    throw new CliError(
      `the log of ${better.name} is at least as long as the log in ${from.dataDir}: run this command on ${better.name}, or choose the local data with --from`,
    );
  return from;
}

interface Life {
  readonly others: OtherMaster[];
  readonly leader: string | undefined;
  readonly isBlank: boolean;
}

async function askOthers(reached: MachineCluster): Promise<Life> {
  const masters = await reached.masters();
  const questions = new MasterQuestions(masters, reached.identity);
  try {
    const answers = await questions.askAll();
    const leader = leaderOf(answers.values());
    // A leader whose followers have just died still reports itself as leader, so a read confirms the quorum.
    const serves = leader !== undefined && (await questions.servesReads(leader.name));
    const others = masters
      .filter(({ id }) => id !== reached.config.memberId)
      .map((master) => {
        const status = answers.get(master.name);
        const hasData = status !== undefined && rolesWithData.includes(status.role);
        return {
          name: master.name,
          answer: hasData ? { lastIndex: status.lastIndex ?? status.commitIndex } : undefined,
        };
      });
    const own = answers.get(reached.config.name);
    const isBlank = own?.role === 'blank' || own?.role === 'rebuilding';
    return { others, leader: serves ? leader.name : undefined, isBlank };
  } finally {
    questions.close();
  }
}
