/**
 * Tells load balancers the current list of masters. A health check response carries a header such as `trimast-masters:
 * 1234 master-1=10.0.0.11:6443 master-2=10.0.0.12:6443`. The number is the last Raft log index that the responding
 * master has applied, so the list with the higher number is newer.
 */

export const mastersHeader = 'trimast-masters';

export interface NamedMaster {
  readonly name: string;
  /** The `host:port` of the master's API server. */
  readonly address: string;
}

export interface KnownMasters {
  readonly index: number;
  readonly masters: readonly NamedMaster[];
}

export function formatMasters({ index, masters }: KnownMasters): string {
  return [index, ...masters.map(({ name, address }) => `${encodeURIComponent(name)}=${address}`)].join(' ');
}

/** Returns undefined if the header is missing or malformed. */
export function parseMasters(text: string | undefined): KnownMasters | undefined {
  const [index = '', ...rest] = (text ?? '').split(' ');
  if (!/^\d+$/.test(index) || rest.length === 0) return undefined;
  const masters: NamedMaster[] = [];
  for (const item of rest) {
    const match = /^([^=]+)=(\S+:\d+)$/.exec(item);
    if (!match) return undefined;
    try {
      masters.push({ name: decodeURIComponent(match[1]!), address: match[2]! });
    } catch {
      return undefined;
    }
  }
  return { index: Number(index), masters };
}
