/** `trimast join --config FILE`: joins unattended. Repeating it continues an interrupted run, or does nothing. */
import { isSameAddress } from '../../../server/certificates/reserved-names.ts';
import { machinePorts } from '../../../server/join/machine-ports.ts';
import { parsePresharedToken } from '../../../server/join/preshared-token.ts';
import { CliError, describeError } from '../../cli-error.ts';
import { join } from '../../commands/join.ts';
import { Progress } from '../../progress.ts';
import { completeToken, contactMaster, MasterUnavailable } from '../contact.ts';
import { readFacts } from '../facts.ts';
import { MachinePaths } from '../machine-paths.ts';
import { rightsProblem } from '../preflight-rules.ts';
import { refuse } from '../prepare.ts';
import { UnfinishedSetup } from '../unfinished-setup.ts';
import { whileOfferingHost } from './empty-host.ts';
import { confirmComplete, hostState, requireNoMasterData } from './host-state.ts';
import { hostOptions, isMasterToken, listedAddress, readSetupFile } from './setup-file.ts';
import { Wait } from './wait-for-hosts.ts';

export async function joinFromFile(file: string): Promise<void> {
  const progress = new Progress();
  const paths = new MachinePaths();
  const facts = await readFacts(paths);
  refuse(rightsProblem(facts, 'join'));
  const setup = readSetupFile(file);
  const own = facts.addresses.map(({ address }) => address);
  const options = hostOptions(setup, own);
  const asMaster = isMasterToken(setup.token);
  const unattended = {
    command: `join --config as ${asMaster ? 'master' : 'worker'}`,
    asMaster,
  };
  const wanted = { setup, isFounder: false };
  const state = hostState(paths, file, wanted, new UnfinishedSetup(paths, unattended.command, options));
  if (state === 'complete') return progress.line(await confirmComplete(paths, file, setup, own));
  // The remaining steps use the host's certificates, so they need neither a chosen master nor a token.
  if (state === 'interrupted') return join(setup.masters[0]!, { ...options, token: '' }, unattended);

  const listed = listedAddress(setup, own);
  const others = setup.masters.filter((one) => !isSameAddress(one, listed));
  if (listed !== undefined && !asMaster)
    throw new CliError(`${file}: masters lists this host's address ${listed}, but the token is for workers`);
  if (others.length === 0) throw new CliError(`${file}: masters lists only this host, so there is no master to join`);
  const preshared = parsePresharedToken(setup.token);
  const advice = 'This host has not joined. Run this command again when the cause is fixed';
  const wait = new Wait(setup, `a master at ${others.join(' or ')}`, advice, progress);
  for (;;) {
    if (asMaster) requireNoMasterData(paths);
    const find = () => findMaster(others, setup.token, wait);
    const { master, token } = await (preshared && listed !== undefined
      ? whileOfferingHost({ host: listed, port: machinePorts.raft }, preshared, find)
      : find());
    try {
      return await join(master, { ...options, token }, unattended);
    } catch (error) {
      if (!(error instanceof MasterUnavailable) || paths.isMaster || paths.isWorker) throw error;
      await wait.pause(error.message);
    }
  }
}

/** Returns the first master that belongs to the token's cluster, and the join token for it. */
async function findMaster(hosts: readonly string[], text: string, wait: Wait) {
  const preshared = parsePresharedToken(text);
  const attempt = async (master: string) => {
    const target = { host: master, port: machinePorts.api };
    const token = preshared ? await completeToken(target, preshared) : text;
    await contactMaster(target, token);
    return { master, token };
  };
  for (;;) {
    if (preshared && preshared.endsMs <= Date.now())
      throw new CliError(
        `the token expired at ${new Date(preshared.endsMs).toISOString()}: put a new one into the file, from "trimast token create --${preshared.role}" on a master if the cluster exists`,
      );
    try {
      return await Promise.any(hosts.map(attempt));
    } catch (error) {
      await wait.pause((error as AggregateError).errors.map(describeError).join('; '));
    }
  }
}
