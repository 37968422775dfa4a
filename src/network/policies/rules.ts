/**
 * Renders one policy's rules in `nft` syntax. Each rule ends in `accept`, and unmatched packets continue to the next
 * policy. Pure.
 */
import { createHash } from 'node:crypto';
import { intervalsOf, printedIntervals, subtract, union } from '../intervals.ts';
import type { Direction, Peer, PolicyRule, PortMatch } from './compile.ts';

type Family = 'ip' | 'ip6';

/** An nft match expression. Without `family`, it applies to both IP families. */
interface Match {
  readonly family?: Family;
  readonly text: string;
}

const anything: Match = { text: '' };
const families = [
  { family: 'ip', suffix: '4', version: 'IPv4' },
  { family: 'ip6', suffix: '6', version: 'IPv6' },
] as const;

/**
 * Limits for one direction of one policy. The rule count can reach peers times ports, and the kernel's load time is
 * quadratic in the number of sets.
 */
const maxRules = 50_000;
const maxSets = 10_000;
const maxRuleBytes = 16 * 2 ** 20;

/** @throws RangeError if the rules exceed a limit or a range is invalid */
export function rulesOf(rules: readonly PolicyRule[], direction: Direction): string[] {
  const lines = new Set<string>();
  const namedSets = new Set<string>();
  let [count, bytes, anonymousSets] = [0, 0, 0];
  for (const { peers, ports } of rules) {
    const ofPeers = peers ? peerMatches(peers, direction) : [anything];
    const ofPorts = ports ? portMatches(ports) : [anything];
    for (const peer of ofPeers)
      for (const port of ofPorts) {
        if (peer.family && port.family && peer.family !== port.family) continue;
        const line = [peer.text, port.text, 'accept'].filter((part) => part !== '').join(' ');
        lines.add(line);
        for (const [set] of line.matchAll(/\{|@\S+/g))
          if (set === '{') anonymousSets++;
          else namedSets.add(set);
        bytes += line.length;
        if (++count > maxRules || anonymousSets + namedSets.size > maxSets || bytes > maxRuleBytes)
          throw new RangeError(
            `the ${direction} rules need more than ${maxRules} nftables rules, ${maxSets} sets or ${maxRuleBytes >> 20} MiB; use fewer peers and ports`,
          );
      }
  }
  return [...lines];
}

/** Returns the name of the set of a selection's pods, without the `-4` or `-6` suffix. */
export function selectionSet(key: string): string {
  return `pods-${shortHash(key)}`;
}

/**
 * Returns the name, without the `-4` or `-6` suffix, of the set that holds the address, protocol and number of every
 * pod port with this name and protocol.
 */
export function namedPortSet(name: string, protocol: string): string {
  return `port-${shortHash(`${name}/${protocol}`)}`;
}

export function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 12);
}

/**
 * Combines all ipBlocks of a family into one match with a set, because the kernel limits the length of a rule but not
 * the size of a set.
 */
function peerMatches(peers: readonly Peer[], direction: Direction): Match[] {
  const side = direction === 'ingress' ? 'saddr' : 'daddr';
  const blocks = peers.filter((peer) => peer.kind === 'block');
  const ofBlocks = families.flatMap(({ family, version }) => {
    const allowed = blocks.flatMap(({ range, except }) =>
      intervalsOf([range], version).flatMap((whole) => subtract(whole, intervalsOf(except, version))),
    );
    if (allowed.length === 0) return [];
    return [{ family, text: `${family} ${side} ${printedIntervals(union(allowed), version)}` }];
  });
  const sets = peers.flatMap((peer) => (peer.kind === 'pods' ? [selectionSet(peer.selection.key)] : []));
  const ofPods = sets.flatMap((set) =>
    families.map(({ family, suffix }) => ({ family, text: `${family} ${side} @${set}-${suffix}` })),
  );
  return [...ofBlocks, ...ofPods];
}

function portMatches(ports: readonly PortMatch[]): Match[] {
  const matches: Match[] = [];
  const numbers = new Map<string, [number, number][]>();
  for (const { protocol, first, last, name } of ports) {
    if (name !== undefined) {
      const set = namedPortSet(name, protocol);
      for (const { family, suffix } of families)
        matches.push({ family, text: `${family} daddr . meta l4proto . th dport @${set}-${suffix}` });
    } else if (first === undefined) matches.push({ text: `meta l4proto ${protocol}` });
    else if (numbers.has(protocol)) numbers.get(protocol)!.push([first, last ?? first]);
    else numbers.set(protocol, [[first, last ?? first]]);
  }
  for (const [protocol, its] of numbers) {
    const text = merged(its).map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`));
    matches.push({ text: `${protocol} dport ${text.length === 1 ? text[0] : `{ ${text.join(', ')} }`}` });
  }
  return matches;
}

/** Merges ranges that touch or overlap. An nftables set would reject overlapping ones. */
function merged(ranges: readonly [number, number][]): [number, number][] {
  const result: [number, number][] = [];
  for (const [first, last] of [...ranges].sort(([a], [b]) => a - b)) {
    const previous = result.at(-1);
    if (previous && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last);
    else result.push([first, last]);
  }
  return result;
}
