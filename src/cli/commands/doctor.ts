/**
 * `trimast doctor [--bundle [FILE]]`: checks the hosts and the network paths between them. The exit code is 1 if a
 * check fails.
 */
import { writeFile } from 'node:fs/promises';
import { diagnose } from '../../doctor/diagnose.ts';
import { findingsOf, renderFinding } from '../../doctor/findings.ts';
import { furtherWarnings } from '../../doctor/listed-problems.ts';
import { boundedList } from '../../health/problem.ts';
import { CliError } from '../cli-error.ts';
import { createBundle, type LocalMember } from '../doctor/bundle.ts';
import { Survey } from '../doctor/survey.ts';
import { machineMembers } from '../doctor/this-machine.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { type ClusterOptions, type ReachedCluster, reachCluster } from '../reach/index.ts';

const { warning, failure } = findingsOf('members');

export interface DoctorOptions extends ClusterOptions {
  readonly output?: string | undefined;
  /** The bundle's file name, or true for a default name. */
  readonly bundle?: string | true | undefined;
}

export async function doctor(options: DoctorOptions): Promise<void> {
  const { output, bundle } = options;
  if (output !== undefined && output !== 'json')
    throw new CliError(`--output ${output}: expected json`, { exitCode: 2 });
  const survey = new Survey();
  const members = await examine(survey, options);
  const { reports, problems } = survey;
  const findings = [...survey.findings, ...diagnose(reports)];
  findings.push(...furtherWarnings(problems, findings, reports));
  const text = output
    ? JSON.stringify({ findings, reports, problems: boundedList(problems) }, undefined, 2)
    : findings.map(renderFinding).join('\n');
  process.stdout.write(`${text}\n`);
  if (findings.some(({ severity }) => severity === 'failure')) process.exitCode = 1;
  if (bundle === undefined) return;
  const file =
    bundle === true ? `trimast-support-${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}.tar.gz` : bundle;
  await writeFile(file, await createBundle(survey, findings, members), { flag: 'wx', mode: 0o600 }).catch((cause) => {
    throw new CliError(`cannot create the bundle file "${file}"`, { cause, exitCode: 2 });
  });
  process.stderr.write(
    `Wrote ${file}. It contains names, addresses and redacted logs: review it before you share it.\n`,
  );
}

/** Runs the checks, and returns the members whose files are on this host. */
async function examine(survey: Survey, options: ClusterOptions): Promise<readonly LocalMember[]> {
  const paths = new MachinePaths();
  const members = options.dir === undefined && options.kubeconfig === undefined ? machineMembers(paths) : [];
  const incomplete = (error: unknown) => {
    const message = `the checks are incomplete: ${(error as Error).message}`;
    if (!survey.findings.some((known) => known.message === message))
      survey.findings.push(failure(message, 'Correct that, or run "trimast doctor" on another master'));
  };
  let cluster: ReachedCluster | undefined;
  try {
    cluster = reachCluster(options);
    await survey.askCluster(cluster);
  } catch (error) {
    if (cluster || (members.length > 0 && paths.isMaster)) incomplete(error);
    else if (members.length === 0) throw error;
    else
      survey.findings.push(
        warning('only this worker was checked', 'For the whole cluster, run the command on a master'),
      );
  }
  if (cluster?.kind === 'kubeconfig') return members;
  if (cluster?.kind === 'folder') {
    const files = cluster.paths;
    return cluster.cluster.members
      .filter(({ kind }) => kind !== 'containerd')
      .map(({ name }) => ({ name, configFile: files.configFile(name), logFile: files.logFile(name) }));
  }
  const inspections = members.map(async (member) => survey.inspectLocal(member.host()));
  await Promise.all(inspections.map((inspection) => inspection.catch(incomplete)));
  return members;
}
