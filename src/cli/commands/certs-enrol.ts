/**
 * `trimast certs enrol ADDRESS --token T`: obtains a new certificate for a worker whose certificate expired while it
 * was off, so that masters reject it. Its pods and data stay, and a running agent loads the new files.
 */

import { waitUntil } from '../../lib/async/poll.ts';
import { replacePair } from '../../lib/tls/pair-files.ts';
import { updateAuthorities } from '../../lib/tls/trusted-authorities.ts';
import type { AgentConfig } from '../../node-agent/config.ts';
import { createKey, proveKey } from '../../pki/new-key.ts';
import { keyPurpose, type WorkerAnswer } from '../../server/join/types.ts';
import { readAgentConfig } from '../config-file.ts';
import { contactMaster, parseTarget } from '../install/contact.ts';
import { readMachineId } from '../install/facts.ts';
import { identityFrom } from '../install/identity.ts';
import { MachinePaths } from '../install/machine-paths.ts';

const lockPauseMs = 100;

export interface EnrolOptions {
  readonly token: string;
  /** The agent's configuration file. Defaults to this host's. */
  readonly config?: string | undefined;
}

export async function certsEnrol(master: string, options: EnrolOptions): Promise<void> {
  const file = options.config ?? new MachinePaths(process.env.TRIMAST_ROOT || undefined).agentConfig;
  const config = readAgentConfig(file);
  await enrolNode(config, master, options.token);
  process.stdout.write(
    `${config.nodeName} has a new certificate: ${config.tls.certFile}. Its agent uses it within a second.\n`,
  );
}

/**
 * Replaces the node's certificate and key with a new pair for the addresses in `config`, and adds the CAs that the
 * master sends to the node's CA file.
 */
export async function enrolNode(config: AgentConfig, master: string, token: string): Promise<void> {
  const { nodeName, address, moreAddresses = [], tls } = config;
  const contact = await contactMaster(parseTarget(master), token);
  const key = createKey();
  const machine = { name: nodeName, address, moreAddresses, machineId: readMachineId() };
  const proof = Buffer.from(proveKey(key, keyPurpose(machine))).toString('base64');
  const paths = new MachinePaths(process.env.TRIMAST_ROOT || undefined);
  // On a master, the request also presents the administrator's certificate: a worker token alone does not get a
  // certificate for a master's name or address.
  const isOnMaster = paths.isMaster && tls.certFile.startsWith(`${paths.pkiDir}/`);
  const request = { ...machine, publicKey: key.publicKeyPem, proof };
  const administrator = isOnMaster ? identityFrom(paths, 'admin') : undefined;
  const answer = await contact.ask<WorkerAnswer>('/trimast/join/worker', request, administrator);
  const pair = { certificatePem: answer.certificate, keyPem: key.keyPem };
  await waitUntil(() => replacePair(tls, pair), { intervalMs: lockPauseMs });
  updateAuthorities(tls.caFile, { trust: answer.authorities, drop: [] });
}
