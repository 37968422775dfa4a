/**
 * Rules for pods in the iptables filter table, which Docker and ufw use. Pure.
 *
 * An accept in another table cannot override a drop, so each built-in chain that drops by default gets a jump to a
 * Trimast chain. The jump goes directly before the default verdict, so that a rule by which the administrator drops
 * specific pod traffic still applies.
 */
import type { Firewall, Hook, PodTraffic } from './types.ts';

const hooks: readonly Hook[] = ['input', 'forward', 'output'];
const builtIn = (hook: Hook) => hook.toUpperCase();
const ownChain = (hook: Hook) => `TRIMAST-${builtIn(hook)}`;
/** Limits how many nested jumps are followed. nftables has the same limit. */
const maxJumpDepth = 16;

/** The chains of a filter table by name. Rules omit `-A CHAIN` and comments. */
export type FilterTable = ReadonlyMap<string, { readonly policy: string; readonly rules: readonly string[] }>;

/** Parses the output of `iptables -S`. */
export function parseFilterTable(text: string): FilterTable {
  const table = new Map<string, { policy: string; rules: string[] }>();
  for (const [, verb, chain, rest = ''] of text.matchAll(/^-([PNA]) (\S+) ?(.*)$/gm)) {
    if (verb !== 'A') table.set(chain!, { policy: rest, rules: [] });
    else table.get(chain!)?.rules.push(rest.replace(/-m comment --comment ("(\\.|[^"\\])*"|\S+) ?/, ''));
  }
  return table;
}

export function describeFilterTable(table: FilterTable, program: string): Firewall | undefined {
  const filters = hooks.filter((hook) => dropsByDefault(table, hook));
  if (filters.length === 0) return undefined;
  const isUfw = [...table].some(([name, { rules }]) => /^ufw6?-before-input$/.test(name) && rules.length > 0);
  return {
    kind: isUfw ? 'ufw' : 'iptables',
    name: isUfw ? `ufw (${program})` : program,
    filters,
    closed: filters.filter((hook) => !isReached(table, hook) || rulesOf(table, ownChain(hook)).length === 0),
    hasOwnRules: rulesOf(table, 'FORWARD').some((rule) => !/-j (DROP|REJECT|LOG|TRIMAST-FORWARD)\b/.test(rule)),
  };
}

/**
 * Returns the commands for `iptables-restore --noflush`, or none if the table is up to date. `traffic` must be of the
 * table's IP family.
 */
export function planFilterTable(table: FilterTable, traffic: PodTraffic): string[] {
  return hooks.flatMap((hook) => {
    const chain = ownChain(hook);
    const jump = `-j ${chain}`;
    const rules = rulesOf(table, builtIn(hook));
    const unlink = rules.filter((rule) => rule === jump).map(() => `-D ${builtIn(hook)} ${jump}`);
    if (traffic.ranges.length === 0) return table.has(chain) ? [...unlink, `-F ${chain}`, `-X ${chain}`] : [];
    if (!table.has(chain) && !dropsByDefault(table, hook)) return [];
    const wanted = traffic.ranges.flatMap((range) => matches(hook, range, traffic)).map((it) => `${it} -j ACCEPT`);
    const commands: string[] = [];
    if (wanted.join('\n') !== rulesOf(table, chain).join('\n'))
      commands.push(`${table.has(chain) ? '-F' : '-N'} ${chain}`, ...wanted.map((rule) => `-A ${chain} ${rule}`));
    const others = rules.filter((rule) => rule !== jump);
    const position = defaultVerdictAt(table, others);
    if (unlink.length !== 1 || rules[position] !== jump) {
      const link = position === others.length ? `-A ${builtIn(hook)}` : `-I ${builtIn(hook)} ${position + 1}`;
      commands.push(...unlink, `${link} ${jump}`);
    }
    return commands;
  });
}

/** Returns the rule matches in the form that `iptables -S` prints, so that they compare equal to existing rules. */
function matches(hook: Hook, range: string, { dns, ports }: PodTraffic): string[] {
  if (hook === 'forward') return [`-s ${range}`, `-d ${range}`];
  if (hook === 'output') return [`-d ${range}`];
  const to = (protocol: string, port: number) => `-p ${protocol} -m ${protocol} --dport ${port}`;
  const servers = dns.map((address) => `${address}/${address.includes(':') ? 128 : 32}`);
  return [
    '-m conntrack --ctstate RELATED,ESTABLISHED',
    ...servers.flatMap((server) => ['udp', 'tcp'].map((protocol) => `-d ${server} ${to(protocol, 53)}`)),
    ...ports.map((port) => to('tcp', port)),
  ].map((match) => `-s ${range} ${match}`);
}

function rulesOf(table: FilterTable, chain: string): readonly string[] {
  return table.get(chain)?.rules ?? [];
}

function dropsByDefault(table: FilterTable, hook: Hook): boolean {
  const chain = builtIn(hook);
  return table.get(chain)?.policy === 'DROP' || rulesOf(table, chain).some((rule) => dropsAll(table, rule));
}

function isReached(table: FilterTable, hook: Hook): boolean {
  const jump = `-j ${ownChain(hook)}`;
  return rulesOf(table, builtIn(hook)).find((rule) => rule === jump || dropsAll(table, rule)) === jump;
}

/**
 * Returns the position of the default verdict. Catch-all LOG rules just before it count as part of it, because they
 * would otherwise log pod traffic as blocked.
 */
function defaultVerdictAt(table: FilterTable, rules: readonly string[]): number {
  const found = rules.findIndex((rule) => /^-j ufw6?-after-logging-/.test(rule) || dropsAll(table, rule));
  let position = found < 0 ? rules.length : found;
  while (/^(-m limit( --limit\S* \S+)* )?-j LOG\b/.test(rules[position - 1] ?? '')) position--;
  return position;
}

/**
 * Whether the rule has no conditions and leads to a catch-all DROP or REJECT, directly or through the chains that it
 * jumps to.
 */
function dropsAll(table: FilterTable, rule: string, depth = 0): boolean {
  const [, target] = /^-[jg] (\S+)/.exec(rule) ?? [];
  if (target === undefined || depth > maxJumpDepth) return false;
  if (target === 'DROP' || target === 'REJECT') return true;
  for (const inner of rulesOf(table, target)) {
    if (inner.endsWith('-j RETURN')) return false;
    if (dropsAll(table, inner, depth + 1)) return true;
  }
  return false;
}
