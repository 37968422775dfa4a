/**
 * `trimast member …` for a multi-host cluster. It changes the Raft membership, and prints what to run on the affected
 * host.
 */
import { type Member, Member_Role } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import type { JoiningMaster } from '../../health/check.ts';
import { CliError } from '../cli-error.ts';
import { changeMembership, getCluster } from '../reach/call-master.ts';
import { leaderOf, MasterQuestions } from '../reach/master-questions.ts';
import type { MachineCluster, RemoteCluster } from '../reach/reached-cluster.ts';
import { rotationAdvice } from './rotation-advice.ts';
import { createToken, joinCommand, meetingPlace } from './token-client.ts';
import { tokenLifeMs } from './token-life.ts';

type Elsewhere = MachineCluster | RemoteCluster;

const say = (text: string) => process.stdout.write(`${text}\n`);

export async function addRemote(cluster: Elsewhere, name: string | undefined): Promise<void> {
  const { members } = await getCluster(cluster);
  const taken = members.find(({ record }) => record?.name === name);
  if (taken)
    throw new CliError(
      `the name "${name}" is taken by member ${taken.record!.id}: choose another name, or see "trimast member replace --help"`,
      { exitCode: 2 },
    );
  say('Run this on the new machine, as root. It votes as soon as it has caught up:');
  say(await joinLine(cluster, name));
}

export async function removeRemote(cluster: Elsewhere, name: string): Promise<void> {
  const { record, active } = await findMember(cluster, name).catch(async (error) => {
    const registered = error instanceof CliError && error.exitCode === 2 && (await findRegistered(cluster, name));
    if (!registered) throw error;
    // Its host may have a master that would keep trying to join.
    return { record: { id: BigInt(registered.id), name: registered.name }, active: true };
  });
  await changeMembership(cluster, { case: 'remove', value: record!.id });
  say(`${record!.name} is no member any more.`);
  say(rotationAdvice(record!.name));
  if (active) say('On its machine, run "trimast reset --master-only". Pods and volumes there stay.');
}

/** Finds a master whose join was accepted, but that never became a member. */
async function findRegistered(cluster: Elsewhere, wanted: string): Promise<JoiningMaster | undefined> {
  const questions = new MasterQuestions(await cluster.masters(), cluster.identity);
  const statuses = await questions.askAll().finally(() => questions.close());
  return leaderOf(statuses.values())?.joining?.find(({ id, name }) => name === wanted || String(id) === wanted);
}

/**
 * Prints the join command for the replacement. A host that joins under the name of an unresponsive master replaces it
 * in one step. For another name (`by`), the old master is removed first.
 */
export async function replaceRemote(cluster: Elsewhere, name: string, by: string | undefined): Promise<void> {
  const { record, active } = await findMember(cluster, name);
  if (active)
    throw new CliError(
      `${record!.name} still responds, so it cannot be replaced: run "trimast leave" on its machine, then "trimast member add"`,
    );
  if (by !== undefined && by !== record!.name) {
    await changeMembership(cluster, { case: 'remove', value: record!.id });
    say(`${record!.name} is no member any more.`);
  }
  say(rotationAdvice(record!.name));
  say('Run this on the new machine, as root. It takes the place as soon as it has caught up:');
  say(await joinLine(cluster, by ?? record!.name));
}

export async function promoteRemote(cluster: Elsewhere, name: string): Promise<void> {
  const { record, role } = await findMember(cluster, name);
  if (role === Member_Role.VOTER) throw new CliError(`${record!.name} is already a voter`);
  await changeMembership(cluster, { case: 'promote', value: record!.id });
  say(`${record!.name} votes.`);
}

/** Finds a member by name or ID. @throws CliError that lists the members */
async function findMember(cluster: Elsewhere, wanted: string): Promise<Member> {
  const { members } = await getCluster(cluster);
  const found = members.find(({ record }) => record?.name === wanted || String(record?.id) === wanted);
  if (found) return found;
  const names = members.map(({ record }) => record?.name || String(record?.id)).join(', ');
  throw new CliError(`no master is named "${wanted}". Masters: ${names}`, { exitCode: 2 });
}

/** Creates a master join token, and returns the command to run on the host that will become a master. */
export async function joinLine(cluster: Elsewhere, name: string | undefined): Promise<string> {
  const access = await cluster.api();
  const { token } = await createToken(access, 'master', tokenLifeMs.master);
  return `\n  ${joinCommand(meetingPlace(cluster, access), token, name)}\n`;
}
