/**
 * `trimast join ADDRESS --token T`: adds this host to an existing cluster. The token determines whether it becomes a
 * worker or a master.
 */

import { readConfigObject } from '../../lib/config/read-config.ts';
import { makeDirectorySync } from '../../lib/fs/durable-file.ts';
import { createKey, proveKey } from '../../pki/new-key.ts';
import { PkiDirectory, writeAtomically } from '../../pki/pki-directory.ts';
import type { MasterConfig } from '../../server/config.ts';
import { parseJoinToken } from '../../server/join/join-token.ts';
import { keyPurpose, type WorkerAnswer } from '../../server/join/types.ts';
import { readAgentConfig } from '../config-file.ts';
import { type Contact, contactMaster, parseTarget } from '../install/contact.ts';
import { otherClusterProblem } from '../install/existing-worker.ts';
import {
  chooseExternalAddress,
  externalAddressWarnings,
  uncheckedExternalAddress,
} from '../install/external-address.ts';
import { readFacts, readMachineId } from '../install/facts.ts';
import { checkReachable } from '../install/greeting.ts';
import { closeUnitFiles, inheritedSettings } from '../install/hardened.ts';
import { noteHostSettings } from '../install/host-settings.ts';
import { identityFrom } from '../install/identity.ts';
import { finishJoinAsMaster, joinAsMaster } from '../install/join-as-master.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { setMasterLabel } from '../install/master-label.ts';
import { preflight, preflightEncryption } from '../install/preflight.ts';
import { overlapProblem, presentProblem, type Roles, rightsProblem } from '../install/preflight-rules.ts';
import { choosePlace, type Place, portsOf, refuse, sayWhereItListens } from '../install/prepare.ts';
import { nodeCertificateName } from '../install/render-machine.ts';
import { machineServices } from '../install/services.ts';
import { type JoinedWorker, setUpWorker, waitForNode } from '../install/set-up-worker.ts';
import { undoOnFailure, undoWorkerOnFailure } from '../install/undo.ts';
import { UnfinishedSetup } from '../install/unfinished-setup.ts';
import { withLock } from '../local-cluster/lock.ts';
import { type NodeOptions, nodeSettings, unusedNodeOptionsProblem } from '../node-options.ts';
import { Progress } from '../progress.ts';

export interface JoinOptions extends NodeOptions {
  readonly token: string;
  readonly name?: string | undefined;
  readonly address?: string | undefined;
  readonly externalAddress?: string | undefined;
  readonly worker?: boolean | undefined;
  readonly foreground?: boolean | undefined;
}

type JoinPlan =
  | { readonly role: 'master'; readonly place: Place; readonly worker: boolean }
  | { readonly role: 'worker'; readonly node: JoinedWorker; readonly hardened: boolean };

/** What `join --config` adds to the options. */
export interface UnattendedJoin {
  /** Identifies the setup in the record of an interrupted run, whichever master was chosen. */
  readonly command: string;
  readonly asMaster: boolean;
}

export async function join(master: string, options: JoinOptions, unattended?: UnattendedJoin): Promise<void> {
  const progress = new Progress();
  const paths = new MachinePaths();
  const facts = await readFacts(paths);
  refuse(rightsProblem(facts, 'join'));
  const services = machineServices(paths, options);
  const settings = nodeSettings(options);
  refuse(services.problem);
  const asMaster = unattended?.asMaster ?? parseJoinToken(options.token.trim())?.role === 'master';
  const command = unattended?.command ?? `join ${master} as ${asMaster ? 'master' : 'worker'}`;
  const setup = new UnfinishedSetup<JoinPlan>(paths, command, options);
  const begin = async () => {
    // A worker that becomes a master keeps its node, with or without --worker.
    const agent = asMaster && paths.isWorker ? readAgentConfig(paths.agentConfig) : undefined;
    const roles: Roles = { master: asMaster, worker: !agent && (!asMaster || options.worker === true) };
    refuse(presentProblem({ isMaster: paths.isMaster, isWorker: paths.isWorker }, roles));
    refuse(unusedNodeOptionsProblem(options, roles.worker));
    const ofMaster = paths.isMaster ? (readConfigObject(paths.masterConfig) as Partial<MasterConfig>) : undefined;
    const externalAddress = chooseExternalAddress(options.externalAddress, (agent ?? ofMaster)?.externalAddress);
    const contact = await contactMaster(parseTarget(master), options.token);
    if (agent) refuse(otherClusterProblem(agent, contact.authorities));
    const asked = {
      name: options.name ?? agent?.nodeName,
      address: options.address ?? agent?.address,
      externalAddress,
    };
    const chosen = await choosePlace(facts, roles, asked, contact.localAddress);
    const { place, listen } = chosen;
    progress.line(
      `${place.name} at ${place.address} joins the cluster at ${master} as a ${asMaster ? 'master' : 'worker'}.`,
    );
    if (agent) progress.line(`  Node ${agent.nodeName} keeps its pods, its volumes and ${paths.agentConfig}.`);
    sayWhereItListens(chosen, roles, progress);
    await preflight(paths.stateDir, place, roles, progress, parseTarget(master));
    // A master that adds a node already holds its external address.
    const external =
      externalAddress === undefined || externalAddress === ofMaster?.externalAddress
        ? undefined
        : { name: place.name, address: externalAddress };
    const { ranges, encryption, acceptsExternal } = await checkReachable(
      contact,
      place.address,
      portsOf(roles),
      external,
    );
    if (external && !acceptsExternal) progress.line(uncheckedExternalAddress(external.address, master, asMaster));
    for (const warning of externalAddressWarnings(externalAddress, { settings, agent, master: ofMaster }))
      progress.line(warning);
    // Checks for overlap only on a worker, because only an agent adds routes and rules for the pod and Service ranges.
    if (ranges && roles.worker) refuse(overlapProblem(ranges, facts.occupied));
    if (roles.worker && encryption === 'wireguard') await preflightEncryption(place, settings, progress);
    progress.done('the cluster reaches this machine');
    if (asMaster) {
      const { worker } = roles;
      const beforeConfig = () => setup.record({ role: 'master', place, worker });
      await joinAsMaster({ paths, services, contact, place, listen, progress, worker, settings, beforeConfig });
    } else {
      let node: JoinedWorker | undefined;
      const becomeWorker = async () => {
        const answer = await enrol(paths, contact, place);
        node = { ...place, ...answer, settings: inheritedSettings(answer, settings) };
        progress.done('certificate');
        noteHostSettings(paths);
        setup.record({ role: 'worker', node, hardened: answer.hardened === true });
        await setUpWorker(paths, node, services, progress);
        if (answer.hardened) closeUnitFiles();
      };
      if (paths.isMaster) await undoWorkerOnFailure(services, becomeWorker);
      else await undoOnFailure(paths, services, becomeWorker);
      await waitForNode(paths, node!, services, progress);
    }
  };
  const resume = async (plan: JoinPlan) => {
    progress.line(`Continuing the interrupted setup as a ${plan.role}.`);
    if (plan.role === 'master') {
      const config = readConfigObject(paths.masterConfig) as unknown as MasterConfig;
      return finishJoinAsMaster({ ...plan, paths, services, progress, settings }, config);
    }
    await setUpWorker(paths, plan.node, services, progress);
    if (plan.hardened) closeUnitFiles();
    await waitForNode(paths, plan.node, services, progress);
  };
  await withLock(paths.lockFile, () =>
    setup.run(async () => {
      const { plan } = setup;
      await (plan && (asMaster ? paths.isMaster : paths.isWorker) ? resume(plan) : begin());
      await setMasterLabel(paths, true, progress);
      progress.line(services.hint ?? 'Done.');
    }, unattended !== undefined),
  );
  await services.hold();
}

/** Obtains the node's certificate. The private key is generated on this host and never leaves it. */
async function enrol(paths: MachinePaths, contact: Contact, place: Place): Promise<WorkerAnswer> {
  const key = createKey();
  const machine = { ...place, machineId: readMachineId() };
  const proof = Buffer.from(proveKey(key, keyPurpose(machine))).toString('base64');
  const request = { ...machine, publicKey: key.publicKeyPem, proof };
  // On a master, the request also presents the administrator's certificate: a worker token alone does not get a
  // certificate for a master's name or address.
  const administrator = paths.isMaster ? identityFrom(paths, 'admin') : undefined;
  const answer = await contact.ask<WorkerAnswer>('/trimast/join/worker', request, administrator);
  const { caFile, certFile, keyFile } = new PkiDirectory(paths.pkiDir).files(nodeCertificateName(place.name));
  makeDirectorySync(paths.pkiDir);
  writeAtomically(keyFile, key.keyPem, 0o600);
  writeAtomically(certFile, answer.certificate, 0o644);
  if (!paths.isMaster) writeAtomically(caFile, answer.authorities, 0o644);
  return answer;
}
