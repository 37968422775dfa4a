/**
 * Detects the firewalls of this network namespace, inspects them, and removes Trimast's rules from them. Detection goes
 * by the rules loaded in the kernel, not by the installed packages.
 */
import { readFile } from 'node:fs/promises';
import { isMissingTool, runTool } from '../../lib/process/run-tool.ts';
import { deleteFirewalldPolicies, firewalldBackend } from './firewalld.ts';
import { iptablesBackend } from './iptables.ts';
import { type Firewall, type FirewallBackend, type Hook, noTraffic } from './types.ts';

interface Chain {
  readonly family: string;
  readonly table: string;
  readonly name: string;
  readonly hook?: string;
  readonly policy?: string;
}

export async function detectBackends(): Promise<FirewallBackend[]> {
  const backends: FirewallBackend[] = [];
  for (const family of ['ip', 'ip6'] as const) {
    // Reads /proc instead of running the legacy iptables tool, which would create its tables. The file is missing if
    // the kernel module is not loaded.
    const tables = await readFile(`/proc/net/${family}_tables_names`, 'utf8').catch(() => '');
    if (tables.split('\n').includes('filter')) backends.push(iptablesBackend(family, 'legacy'));
  }
  const all = await listChains();
  if (!all) return [...backends, ...(await withoutNft())];
  for (const [name, chains] of Map.groupBy(all, ({ family, table }) => `${family} ${table}`)) {
    const { family, table } = chains[0]!;
    if (table.startsWith('trimast-') || (family !== 'ip' && family !== 'ip6' && family !== 'inet')) continue;
    const hasIptablesNames = chains.every((chain) => !chain.hook || chain.name === chain.hook.toUpperCase());
    if (table === 'firewalld') {
      if (family === 'inet') backends.push(firewalldBackend(chains.map((chain) => chain.name)));
    } else if (table === 'filter' && family !== 'inet' && hasIptablesNames)
      backends.push(iptablesBackend(family, 'nft'));
    else if (!table.startsWith('firewalld_')) backends.push(handWritten(name, family, chains));
  }
  return backends;
}

export async function inspectFirewalls(backends?: readonly FirewallBackend[]): Promise<Firewall[]> {
  const found = await Promise.all((backends ?? (await detectBackends())).map((backend) => backend.inspect()));
  return found.filter((firewall) => firewall !== undefined);
}

/**
 * Removes the rules that an agent added to the host's firewalls. Returns the error messages; a failure in one firewall
 * does not stop the cleanup of the others.
 */
export async function removeFirewallRules(): Promise<string[]> {
  const problems: string[] = [];
  const note = (error: Error) => void problems.push(error.message);
  for (const backend of (await detectBackends().catch(note)) ?? []) await backend.allow?.(noTraffic).catch(note);
  await deleteFirewalldPolicies().catch(note);
  return problems;
}

/**
 * Returns a read-only backend for any other nftables table, such as an administrator's own. The table is reported if a
 * chain drops by default, and is never edited.
 */
function handWritten(name: string, family: 'ip' | 'ip6' | 'inet', chains: readonly Chain[]): FirewallBackend {
  const drops = (hook: Hook) => chains.some((chain) => chain.hook === hook && chain.policy === 'drop');
  const filters = (['input', 'forward', 'output'] as const).filter(drops);
  const firewall: Firewall = {
    kind: 'nftables',
    name: `nftables table ${name}`,
    ...(family !== 'inet' && { family }),
    filters,
    closed: filters,
    hasOwnRules: true,
  };
  return { inspect: async () => (filters.length > 0 ? firewall : undefined) };
}

/** Returns undefined if `nft` is not installed. Only workers require it. */
async function listChains(): Promise<Chain[] | undefined> {
  const output = await runTool('nft', ['--json', 'list', 'chains']).catch(unlessMissing);
  if (output === undefined) return undefined;
  return (JSON.parse(output) as { nftables: { chain?: Chain }[] }).nftables.flatMap(({ chain }) => chain ?? []);
}

async function withoutNft(): Promise<FirewallBackend[]> {
  const version = await runTool('iptables-nft', ['--version']).catch(unlessMissing);
  return version === undefined ? [] : [iptablesBackend('ip', 'nft'), iptablesBackend('ip6', 'nft')];
}

function unlessMissing(error: unknown): undefined {
  if (!isMissingTool(error)) throw error;
}
