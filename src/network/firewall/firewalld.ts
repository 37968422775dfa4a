/**
 * Rules for pods in firewalld, which owns its nftables table: two permanent policies that run after the zones' rules
 * and before their default verdict. They survive reloads, so they do not have to be applied again after one.
 */

import { rm } from 'node:fs/promises';
import { isIP } from 'node:net';
import { makeDirectory, replaceFile } from '../../lib/fs/durable-file.ts';
import { runTool } from '../../lib/process/run-tool.ts';
import type { FirewallBackend, PodTraffic } from './types.ts';

const policies = [
  { name: 'trimast-forward', hook: 'forward', egress: 'ANY' },
  { name: 'trimast-input', hook: 'input', egress: 'HOST' },
] as const;
const priority = 30_000;
const directory = '/etc/firewalld/policies';
const fileOf = (policy: string) => `${directory}/${policy}.xml`;
const firewallCmd = (...args: string[]) => runTool('firewall-cmd', args);

/** `chains` are the chain names in firewalld's nftables table. */
export function firewalldBackend(chains: readonly string[]): FirewallBackend {
  const missing = policies.filter(({ name }) => !chains.some((chain) => chain.includes(name)));
  return {
    fingerprint: missing.map(({ name }) => name).join(),
    inspect: async () => ({
      kind: 'firewalld',
      name: 'firewalld',
      filters: ['input', 'forward'],
      closed: missing.map(({ hook }) => hook),
      hasOwnRules: true,
    }),
    async allow(traffic) {
      const isWanted = traffic.ranges.length > 0;
      if (!isWanted) await deleteFirewalldPolicies();
      else await writePolicies(traffic);
      if (isWanted && missing.length > 0) {
        await reload();
        return true;
      }
      let changed = false;
      for (const { name, hook } of policies.filter((policy) => !missing.includes(policy)))
        if (await setRuntimeRules(name, richRules(hook, traffic).map(ruleText))) changed = true;
      return changed;
    },
  };
}

/**
 * Deletes the policy files, which also works while firewalld is stopped. The runtime policies disappear with its next
 * reload.
 */
export async function deleteFirewalldPolicies(): Promise<void> {
  for (const { name } of policies)
    for (const file of [fileOf(name), `${fileOf(name)}.old`]) await rm(file, { force: true });
}

/** Writes the policy files in the format of firewalld.policy(5). */
async function writePolicies(traffic: PodTraffic): Promise<void> {
  await makeDirectory(directory, 0o755);
  for (const { name, hook, egress } of policies) {
    const lines = [
      '<?xml version="1.0" encoding="utf-8"?>',
      `<policy priority="${priority}" target="CONTINUE">`,
      '  <description>Written by the Trimast agent, which overwrites changes.</description>',
      `  <ingress-zone name="ANY"/><egress-zone name="${egress}"/>`,
      ...richRules(hook, traffic).map(ruleXml),
      '</policy>\n',
    ];
    // Write durably, because firewalld does not start with an empty policy file.
    await replaceFile(fileOf(name), lines.join('\n'), 0o644);
  }
}

/**
 * Reloads firewalld, because a new policy takes effect only then. Throws instead if the runtime settings differ from
 * the permanent ones: a reload discards them, and they might be keeping SSH open.
 */
async function reload(): Promise<void> {
  for (const list of ['--list-all-zones', '--list-all-policies']) {
    if (settingsOf(await firewallCmd(list)) !== settingsOf(await firewallCmd('--permanent', list)))
      throw new Error(
        'firewalld needs a reload, but its runtime and permanent settings differ. ' +
          'Save those you need ("firewall-cmd --runtime-to-permanent"), then run "firewall-cmd --reload"',
      );
  }
  await firewallCmd('--reload');
}

/**
 * Normalizes a listing for comparison. Omits Trimast's policies, and interfaces, which NetworkManager and Docker
 * reassign after a reload.
 */
function settingsOf(listing: string): string {
  return listing
    .split(/^(?=\S)/m)
    .filter((section) => !section.startsWith('trimast-'))
    .map((section) =>
      section
        .replace(/ \([a-z, ]+\)$|^ +interfaces:.*$/gm, '')
        .trim()
        .split(/\s+/)
        .sort()
        .join(' '),
    )
    .join('\n');
}

/** Adds the new rules before removing the old ones, so that no packet is dropped in between. */
async function setRuntimeRules(policy: string, wanted: readonly string[]): Promise<boolean> {
  const scope = `--policy=${policy}`;
  const present = (await firewallCmd(scope, '--list-rich-rules')).split('\n').filter((line) => line !== '');
  const steps = [
    wanted.filter((rule) => !present.includes(rule)).map((rule) => `--add-rich-rule=${rule}`),
    present.filter((rule) => !wanted.includes(rule)).map((rule) => `--remove-rich-rule=${rule}`),
  ].filter((step) => step.length > 0);
  for (const step of steps) await firewallCmd(scope, ...step);
  return steps.length > 0;
}

interface RichRule {
  readonly family: string;
  readonly elements: readonly string[];
}

/** Formats the rule as `--list-rich-rules` prints it. */
function ruleText({ family, elements }: RichRule): string {
  return `rule family="${family}" ${elements.join(' ')}`;
}

function ruleXml({ family, elements }: RichRule): string {
  return `  <rule family="${family}">${elements.map((element) => `<${element}/>`).join('')}</rule>`;
}

function richRules(hook: 'forward' | 'input', { ranges, dns, ports }: PodTraffic): RichRule[] {
  const port = (number: number, protocol: string) => `port port="${number}" protocol="${protocol}"`;
  const destination = (address: string) => `destination address="${address}"`;
  return ranges.flatMap((range) => {
    const version = range.includes(':') ? 6 : 4;
    const source = `source address="${range}"`;
    const toDns = dns
      .filter((address) => isIP(address) === version)
      .flatMap((address) => ['udp', 'tcp'].map((protocol) => [source, destination(address), port(53, protocol)]));
    const toPorts = ports.map((number) => [source, port(number, 'tcp')]);
    const matches = hook === 'forward' ? [[source], [destination(range)]] : [...toDns, ...toPorts];
    return matches.map((match) => ({ family: `ipv${version}`, elements: [...match, 'accept'] }));
  });
}
