/** Waits until the cluster knows a machine at its new address. */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { HttpsTransport } from '../../client/https-transport.ts';
import type { AgentConfig } from '../../node-agent/config.ts';
import type { MasterConfig } from '../../server/config.ts';
import type { Services } from '../install/services.ts';
import { waitFor } from '../install/wait.ts';
import { identityOf } from '../reach/folder-cluster.ts';
import { MasterQuestions } from '../reach/master-questions.ts';

const timeoutMs = 180_000;
const requestTimeoutMs = 3_000;

/**
 * Waits until the master votes and the cluster lists its new address. @throws CliError on a timeout; the master keeps
 * trying
 */
export async function waitForMovedMaster(config: MasterConfig, services: Services): Promise<void> {
  const self = config.members.find(({ id }) => id === config.memberId)!;
  const questions = new MasterQuestions([self], identityOf(config.tls));
  const probe = async () => {
    const status = await questions.ask(self.name);
    if (!status) throw new Error(questions.failures.get(self.name));
    const known = status.members?.find(({ id }) => id === self.id);
    if (status.leaderId && status.voters?.includes(self.id) && known?.apiAddress === self.apiAddress) return true;
    throw new Error(status.problem ?? 'the address change is not committed yet');
  };
  await waitFor(
    probe,
    timeoutMs,
    async (reason, waitedSeconds) =>
      `master ${self.name} has not rejoined the cluster after ${waitedSeconds} s, and keeps trying: ${reason}. A quorum of the masters must commit the change. ` +
      `If too many masters changed address at once, restore their former addresses, or see "trimast recover". ${await services.lastWords('master')}`,
  ).finally(() => questions.close());
}

/**
 * Waits until the node is Ready at its new address. `apiServers` are host:port addresses, which are tried in turn.
 * @throws CliError on a timeout; the agent keeps trying
 */
export async function waitForMovedNode(
  { nodeName: name, address, tls }: AgentConfig,
  apiServers: readonly string[],
  services: Services,
): Promise<void> {
  let turn = 0;
  const probe = async () => {
    const server = `https://${apiServers[turn++ % apiServers.length]}`;
    const transport = new HttpsTransport({ ...identityOf(tls), server, namespace: 'default' });
    const request = { method: 'GET', path: `/api/v1/nodes/${name}`, timeoutMs: requestTimeoutMs };
    const body = await transport.send(request).finally(() => transport.close());
    const { status } = JSON.parse(body.toString('utf8')) as Node;
    const ready = status?.conditions?.find(({ type }) => type === 'Ready');
    if (!status?.addresses?.some((one) => one.address === address))
      throw new Error("the node's status does not list the new address");
    if (ready?.status !== 'True') throw new Error(ready?.message);
    return true;
  };
  await waitFor(
    probe,
    timeoutMs,
    async (reason, waitedSeconds) =>
      `node ${name} is not Ready at ${address} after ${waitedSeconds} s, and its agent keeps trying: ${reason}. ` +
      `If the masters' addresses have changed too, pass a master's new address with --master. ${await services.lastWords('agent')}`,
  );
}
