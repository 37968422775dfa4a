/** The checks of `init`, `join` and `up` before a node of a cluster with encrypted pod traffic is set up. */
import { wireguardProblem } from '../../network/wireguard/device.ts';
import type { AgentSettings } from '../../node-agent/config.ts';
import { CliError } from '../cli-error.ts';

/** @throws CliError if a node with these settings could not encrypt on this host */
export async function checkEncryption(settings: AgentSettings | undefined): Promise<void> {
  const problem =
    settings?.podNetwork === false
      ? 'encrypted pod traffic needs the built-in pod network, but --agent-config sets podNetwork to false'
      : await wireguardProblem();
  if (problem !== undefined) throw new CliError(problem);
}
