/** `trimast init --config FILE`: creates a cluster unattended. It can be repeated, and continues an interrupted run. */
import { Member_Role } from '../../../gen/trimast/cluster/v1/cluster_pb.ts';
import { isSameAddress } from '../../../server/certificates/reserved-names.ts';
import { SigningAuthority } from '../../../server/certificates/signing-authority.ts';
import type { CloudConfig, MasterConfig } from '../../../server/config.ts';
import { cloudFields } from '../../../server/config-fields.ts';
import { authorityHash } from '../../../server/join/join-token.ts';
import { machinePorts } from '../../../server/join/machine-ports.ts';
import { type PresharedToken, parsePresharedToken } from '../../../server/join/preshared-token.ts';
import { splitAddress } from '../../../server/load-config.ts';
import { CliError, describeError } from '../../cli-error.ts';
import { accessTo, type InitOptions, init } from '../../commands/init.ts';
import { readPart } from '../../host/read-part.ts';
import { Progress } from '../../progress.ts';
import { listMembers } from '../call-masters.ts';
import { readFacts } from '../facts.ts';
import { MachinePaths } from '../machine-paths.ts';
import { rightsProblem } from '../preflight-rules.ts';
import { refuse } from '../prepare.ts';
import { listTokens, registerToken, revokeToken } from '../token-client.ts';
import { UnfinishedSetup } from '../unfinished-setup.ts';
import { waitForEmptyMasters } from './founding.ts';
import { completeMessage, hostState, requireNoMasterData } from './host-state.ts';
import { hostOptions, readSetupFile, type SetupFile } from './setup-file.ts';
import { Wait } from './wait-for-hosts.ts';

export async function initFromFile(file: string, { addons }: Pick<InitOptions, 'addons'>): Promise<void> {
  const progress = new Progress();
  const paths = new MachinePaths();
  const facts = await readFacts(paths);
  refuse(rightsProblem(facts, 'init'));
  const setup = readSetupFile(file);
  const own = facts.addresses.map(({ address }) => address);
  const { workerToken: _, ...cluster } = setup.cluster ?? {};
  const options: InitOptions = { ...hostOptions(setup, own), ...cluster, addons };
  const cloud =
    cluster.cloudConfig === undefined
      ? undefined
      : readPart<CloudConfig>('cluster.cloudConfig', cluster.cloudConfig, cloudFields);
  const command = `init with the masters ${setup.masters.join(', ')}`;
  const wanted = { setup, cloud, isFounder: true };
  const state = hostState(paths, file, wanted, new UnfinishedSetup(paths, command, options));
  if (state === 'complete') return progress.line(completeMessage(file));

  const { address } = options;
  const others = setup.masters.filter((one) => !isSameAddress(one, address));
  if (address === undefined || others.length === setup.masters.length)
    throw new CliError(
      `${file}: masters must list this host, whose address is ${address ?? (own.join(' or ') || 'not set yet')}`,
    );
  const token = parsePresharedToken(setup.token);
  if (token?.role !== 'master')
    throw new CliError(`${file}: "init" needs a token from "trimast token generate --master"`, { exitCode: 2 });
  if (state === 'new') {
    requireNoMasterData(paths);
    const advice = 'No cluster was created, because a master that does not respond may hold the data of one';
    await waitForEmptyMasters(
      others.map((host) => ({ host, apiPort: machinePorts.api, raftPort: machinePorts.raft })),
      token,
      new Wait(setup, 'the other masters to report that they are empty', advice, progress),
    );
  }
  await init(options, { command, admit: (config) => admitHosts({ paths, address, config, setup, token, progress }) });
}

interface Admission {
  readonly paths: MachinePaths;
  readonly address: string;
  readonly config: MasterConfig;
  readonly setup: SetupFile;
  readonly token: PresharedToken;
  readonly progress: Progress;
}

/**
 * Registers the file's tokens. The master token is revoked once all listed masters vote, because it grants the CA key
 * and a cloud's metadata service keeps it readable.
 */
async function admitHosts({ paths, address, config, setup, token, progress }: Admission): Promise<void> {
  const access = accessTo(paths, address);
  const authority = authorityHash(new SigningAuthority(config.signing!).certificate);
  const workerToken = parsePresharedToken(setup.cluster?.workerToken ?? '');
  for (const one of workerToken ? [token, workerToken] : [token]) {
    const until = new Date(one.endsMs).toISOString();
    if (one.endsMs <= Date.now()) progress.line(`  Warning: the ${one.role} token expired at ${until}.`);
    else {
      await registerToken(access, one, authority);
      progress.done(`the ${one.role} token ${one.id} is valid until ${until}`);
    }
  }
  const advice = `The cluster runs, and the master token ${token.id} is not revoked. Run this command again to finish`;
  const wait = new Wait(setup, 'all masters to join', advice, progress);
  const revokeWhenComplete = async () => {
    const voters = (await listMembers(config))
      .filter(({ role }) => role === Member_Role.VOTER)
      .flatMap(({ record }) => (record ? [splitAddress(record.raftAddress).host] : []));
    const missing = setup.masters.filter((one) => !voters.some((voter) => isSameAddress(one, voter)));
    if (missing.length > 0) return `not voting yet: ${missing.join(', ')}`;
    if ((await listTokens(access)).some(({ id }) => id === token.id)) await revokeToken(access, token.id);
    return undefined;
  };
  for (;;) {
    const reason = await revokeWhenComplete().catch(describeError);
    if (reason === undefined) break;
    await wait.pause(reason);
  }
  progress.done(`all masters vote, and the master token ${token.id} is revoked`);
}
