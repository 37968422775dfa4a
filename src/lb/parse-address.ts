export interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

/**
 * Parses `host:port` or `[v6]:port`. Port 0 lets the system choose.
 * @throws RangeError for any other text
 */
export function parseAddress(address: string): HostAndPort {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^:[\]\s]+)):(\d{1,5})$/.exec(address);
  const port = Number(match?.[3]);
  if (!match || port > 65_535) throw new RangeError(`address "${address}": expected host:port`);
  return { host: match[1] ?? match[2]!, port };
}
