/**
 * Sends pod and Service traffic for another node's own address through WireGuard. The main table cannot do that,
 * because the encrypted packets go to the same address.
 */
import { runTool } from '../../lib/process/run-tool.ts';
import { routeProtocol } from '../pods/plan.ts';
import { isIPv6Range } from '../range.ts';
import { routeTable, serviceMark } from './names.ts';

const rulePriority = 84;

export interface NodeRouting {
  readonly device: string;
  /** This node's pod ranges. */
  readonly ownRanges: readonly string[];
  readonly nodeAddresses: readonly string[];
}

export async function routeToNodes({ device, ownRanges, nodeAddresses }: NodeRouting): Promise<void> {
  for (const range of ownRanges) {
    const family = isIPv6Range(range) ? '-6' : '-4';
    const show = (what: string) => runTool('ip', [family, what, 'show', 'table', String(routeTable)]);
    const routes = await show('route').catch((error: Error) => {
      if (error.message.includes('table does not exist')) return '';
      throw error;
    });
    const addresses = nodeAddresses.filter((address) => isIPv6Range(address) === isIPv6Range(range));
    const commands = [...routeCommands(routes, addresses, device), ...ruleCommands(await show('rule'), range)];
    if (commands.length > 0) await runTool('ip', [family, '-batch', '-'], `${commands.join('\n')}\n`);
  }
}

function routeCommands(listed: string, addresses: readonly string[], device: string): string[] {
  const present = new Set(listed.match(/^\S+(?= dev )/gm));
  const wanted = new Set(addresses);
  const route = (address: string) => `${address} dev ${device} table ${routeTable} proto ${routeProtocol}`;
  return [
    ...[...wanted.difference(present)].map((address) => `route replace ${route(address)}`),
    ...[...present.difference(wanted)].map((address) => `route delete ${address} table ${routeTable}`),
  ];
}

function ruleCommands(listed: string, range: string): string[] {
  const present = new Set(listed.match(/from .*(?= lookup )/g));
  const wanted = new Set([`from ${range}`, `from all fwmark ${serviceMark}/${serviceMark}`]);
  return [
    ...[...wanted.difference(present)].map((match) => `rule add priority ${rulePriority} ${match} table ${routeTable}`),
    ...[...present.difference(wanted)].map((match) => `rule delete ${match} table ${routeTable}`),
  ];
}
