/** `trimast net explain TARGET [--from POD]`: where a packet goes, and why it is dropped. */

import { explain, UnknownTargetError } from '../../network/explain/explain.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { readFirewalls } from '../net/read-firewalls.ts';
import { readView } from '../net/read-view.ts';

export interface ExplainOptions extends ApiOptions {
  readonly from?: string | undefined;
  readonly protocol?: string | undefined;
}

const protocols = ['tcp', 'udp', 'sctp'];

/** Sets exit code 1 if the packet would not arrive. */
export async function netExplain(to: string, options: ExplainOptions): Promise<void> {
  const protocol = (options.protocol ?? 'tcp').toLowerCase();
  if (!protocols.includes(protocol))
    throw new CliError(`--protocol ${options.protocol}: expected one of ${protocols.join(', ')}`, { exitCode: 2 });
  await withSession(options, async ({ client, namespace }) => {
    const view = await readView(client);
    try {
      const question = { to, from: options.from, namespace, protocol };
      // This first call of `explain` only collects the nodes on the path, so that their firewalls can be read.
      const nodes = new Set<string>();
      explain(view, { ...question, firewallOf: (node) => void nodes.add(node) });
      const firewalls = await readFirewalls(client, nodes);
      const { lines, reaches, isUncertain } = explain(view, { ...question, firewallOf: (node) => firewalls.get(node) });
      const arrives = isUncertain ? 'It arrives only if the host firewalls named above accept it.' : 'It arrives.';
      process.stdout.write(`${[...lines, reaches ? arrives : 'It does not arrive.'].join('\n')}\n`);
      if (!reaches) process.exitCode = 1;
    } catch (error) {
      if (error instanceof UnknownTargetError) throw new CliError(error.message, { exitCode: 2 });
      throw error;
    }
  });
}
