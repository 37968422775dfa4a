/** One iptables filter table: IPv4 or IPv6, on nftables or legacy. A machine can use all four at once. */
import { runTool } from '../../lib/process/run-tool.ts';
import { describeFilterTable, parseFilterTable, planFilterTable } from './iptables-plan.ts';
import type { FirewallBackend } from './types.ts';

const waitForLock = ['--wait', '10'];

export function iptablesBackend(family: 'ip' | 'ip6', variant: 'nft' | 'legacy'): FirewallBackend {
  const program = `${family}tables-${variant}`;
  const read = async () => parseFilterTable(await runTool(program, [...waitForLock, '-S']));
  const isOfFamily = (address: string) => address.includes(':') === (family === 'ip6');
  return {
    async inspect() {
      const firewall = describeFilterTable(await read(), program);
      return firewall && { ...firewall, family };
    },
    async allow({ ranges, dns, ports }) {
      const traffic = { ranges: ranges.filter(isOfFamily), dns: dns.filter(isOfFamily), ports };
      const commands = planFilterTable(await read(), traffic);
      if (commands.length === 0) return false;
      await runTool(`${program}-restore`, [...waitForLock, '--noflush'], `*filter\n${commands.join('\n')}\nCOMMIT\n`);
      return true;
    },
  };
}
