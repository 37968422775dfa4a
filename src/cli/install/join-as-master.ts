/**
 * Adds this host as a master. It receives the shared configuration, joins as a learner, and becomes a voter once it has
 * caught up.
 */

import { dirname, resolve } from 'node:path';
import { Member_Role } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { makeDirectorySync } from '../../lib/fs/durable-file.ts';
import type { AgentSettings } from '../../node-agent/config.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import type { MasterConfig } from '../../server/config.ts';
import { dnsService } from '../../server/dns-service.ts';
import type { MasterAnswer } from '../../server/join/types.ts';
import { CliError } from '../cli-error.ts';
import { chooseUser } from '../master-user/choose-user.ts';
import type { Progress } from '../progress.ts';
import { backupAdvice } from '../recovery/backup-schedule.ts';
import { listMembers } from './call-masters.ts';
import type { Contact } from './contact.ts';
import { readMachineId } from './facts.ts';
import { closeUnitFiles, inheritedSettings } from './hardened.ts';
import { noteHostSettings } from './host-settings.ts';
import type { MachinePaths } from './machine-paths.ts';
import { issueMasterCertificates, issueNodeCertificate } from './master-certificates.ts';
import type { Place } from './prepare.ts';
import { placesOf } from './render-machine.ts';
import type { Services } from './services.ts';
import { setUpWorker, waitForNode } from './set-up-worker.ts';
import { undoMasterOnFailure, undoOnFailure, undoWorkerOnFailure } from './undo.ts';
import { waitFor } from './wait.ts';

const voteTimeoutMs = 180_000;

export interface NewMaster {
  readonly paths: MachinePaths;
  readonly services: Services;
  readonly contact: Contact;
  readonly place: Place;
  /** The master's listen address. */
  readonly listen: string;
  readonly progress: Progress;
  readonly worker: boolean;
  /** The agent's settings, if the host is also a worker. */
  readonly settings?: AgentSettings | undefined;
  /** Called just before master.json is written, which makes this host a master. */
  readonly beforeConfig?: () => void;
}

export async function joinAsMaster(request: NewMaster): Promise<void> {
  const { paths, services, contact, place, listen, progress } = request;
  const { name, address, externalAddress } = place;
  let config: MasterConfig | undefined;
  const configure = async () => {
    const answer = await contact.ask<MasterAnswer>('/trimast/join/master', { ...place, machineId: readMachineId() });
    for (const file of answer.elsewhere)
      progress.line(
        `  Copy ${file} from another master: its configuration names it, and it lies outside of ${paths.configDir}.`,
      );
    writeFiles(paths, answer);
    // Always sets the external address, because a master of an earlier release would pass on its own.
    config = { ...configOf(paths, answer, listen), externalAddress };
    const { clusterId, network, apiNames = [] } = config;
    await issueMasterCertificates(paths, { clusterId, name, address, externalAddress, network, apiNames });
    config = { ...config, user: await chooseUser(paths, config, progress) };
    request.beforeConfig?.();
    writeAtomically(paths.masterConfig, `${JSON.stringify(config, undefined, 2)}\n`, 0o600);
    progress.done('certificates and configuration');
  };
  await (paths.isWorker ? undoMasterOnFailure(paths, configure) : undoOnFailure(paths, services, configure));
  await finishJoinAsMaster(request, config!);
}

/** Completes the join once the keys and the configuration are on disk. Every step can be repeated. */
export async function finishJoinAsMaster(
  request: Omit<NewMaster, 'contact' | 'listen'>,
  config: MasterConfig,
): Promise<void> {
  const { paths, services, place, progress, worker, settings } = request;
  const { name, address } = place;
  await services.start('master');
  if (config.hardened) closeUnitFiles();
  const voters = await waitForVote(config, services);
  progress.done(`${name} has caught up and votes`);
  if (voters % 2 === 0)
    progress.line(`  ${voters} masters survive no more losses than ${voters - 1}: let one more join.`);
  progress.line(backupAdvice(config.backup));
  if (!worker) return;
  noteHostSettings(paths);
  await issueNodeCertificate(paths, name, [address]);
  const { network, members } = config;
  const node = {
    ...place,
    masters: members.map(({ grpcAddress }) => grpcAddress),
    apiServers: members.map(({ apiAddress }) => apiAddress),
    clusterDomain: network.clusterDomain,
    clusterDns: dnsService(network.serviceCidr).spec!.clusterIPs!,
    settings: inheritedSettings(config, settings),
  };
  const setUp = () => setUpWorker(paths, node, services, progress);
  await (paths.isWorker ? setUp() : undoWorkerOnFailure(services, setUp));
  if (config.hardened) closeUnitFiles();
  await waitForNode(paths, node, services, progress);
}

function configOf(paths: MachinePaths, { config, member }: MasterAnswer, listen: string): MasterConfig {
  const shared = config as unknown as MasterConfig;
  return { ...shared, name: member.name, memberId: member.id, join: true, ...placesOf(paths, member.name, listen) };
}

function writeFiles(paths: MachinePaths, { files }: MasterAnswer): void {
  makeDirectorySync(paths.masterData);
  for (const { path, content } of files) {
    const file = resolve(paths.configDir, path);
    if (!file.startsWith(`${paths.configDir}/`))
      throw new CliError(`the master sent a file outside the configuration directory, which was not written: ${file}`);
    makeDirectorySync(dirname(file));
    writeAtomically(file, Buffer.from(content, 'base64').toString('utf8'), file.endsWith('.crt') ? 0o644 : 0o600);
  }
}

/** Waits until this master is a voter, and returns the number of voters. */
async function waitForVote(config: MasterConfig, services: Services): Promise<number> {
  return waitFor(
    async () => {
      const members = await listMembers(config);
      const own = members.find(({ record }) => record?.id === BigInt(config.memberId));
      if (own?.role === Member_Role.VOTER) return members.filter(({ role }) => role === Member_Role.VOTER).length;
      throw new Error(own ? 'it is still catching up' : 'it has not been added as a learner yet');
    },
    voteTimeoutMs,
    async (reason, waitedSeconds) =>
      `${config.name} is not a voter after ${waitedSeconds} s: ${reason}. It keeps trying: see "trimast member list". ${await services.lastWords('master')}`,
  );
}
