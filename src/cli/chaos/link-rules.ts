/** The nftables rules that drop packets in one master's network namespace. Pure. */
import { isIPv6 } from 'node:net';
import type { LinkShape } from '../../chaos/types.ts';

const table = 'inet trimast_chaos';

export interface DroppedSource {
  readonly address: string;
  /** The percentage of packets that are dropped. Default: 100. */
  readonly lossPercent?: number | undefined;
  /** Only IP packets larger than this are dropped. */
  readonly mtuBytes?: number | undefined;
}

/** A script for `nft -f` that replaces the earlier rules in one transaction. */
export function renderLinkRules(sources: readonly DroppedSource[], shape: LinkShape | undefined): string {
  const input = sources.map(({ address, lossPercent, mtuBytes }) =>
    [
      `${isIPv6(address) ? 'ip6' : 'ip'} saddr ${address}`,
      ...(mtuBytes === undefined ? [] : [`meta length > ${mtuBytes}`]),
      drop(lossPercent),
    ].join(' '),
  );
  if (shape?.lossPercent) input.push(drop(shape.lossPercent));
  const chains = shape?.disconnected ? chain('input', ['drop']) + chain('output', ['drop']) : chain('input', input);
  // The table is declared first, so that deleting it never fails.
  return `table ${table} {}\ndelete table ${table}\n${chains && `table ${table} {\n${chains}}\n`}`;
}

function drop(percent = 100): string {
  return percent < 100 ? `numgen random mod 100 < ${percent} drop` : 'drop';
}

function chain(hook: 'input' | 'output', rules: readonly string[]): string {
  if (rules.length === 0) return '';
  return `chain ${hook} { type filter hook ${hook} priority -150; policy accept; ${rules.join('; ')}\n}\n`;
}
