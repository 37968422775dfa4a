/** Reads from the kernel's socket tables the ports on which programs of this host listen. */
import { createReadStream } from 'node:fs';
import { SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import { createInterface } from 'node:readline';

export interface Listener {
  /** The protocol and port number, such as `TCP/22`. */
  readonly port: string;
  /** `0.0.0.0` or `::` for every address. */
  readonly address: string;
}

const tcpListen = '0A';
const udpUnconnected = '07';

/**
 * Returns the host's listening sockets for `protocols`, a subset of `TCP`, `UDP` and `SCTP`.
 * @throws Error if a table exists but cannot be read
 */
export async function readListeners(protocols: ReadonlySet<string>, directory = '/proc/net'): Promise<Listener[]> {
  const found: Listener[] = [];
  for (const table of ['tcp', 'tcp6', 'udp', 'udp6']) {
    const protocol = table.slice(0, 3).toUpperCase();
    if (!protocols.has(protocol)) continue;
    for await (const [, local = '', , state] of rows(`${directory}/${table}`)) {
      // The kernel lists listening TCP sockets first, and there may be millions of connections after them.
      if (protocol === 'TCP' && state !== tcpListen) break;
      if (protocol === 'UDP' && state !== udpUnconnected) continue;
      const [address = '', port = ''] = local.split(':');
      found.push({ port: `${protocol}/${Number.parseInt(port, 16)}`, address: decodeAddress(address) });
    }
  }
  if (protocols.has('SCTP'))
    for await (const fields of rows(`${directory}/sctp/eps`))
      for (const address of fields.slice(8)) found.push({ port: `SCTP/${fields[5]}`, address: canonical(address) });
  return found;
}

/** Yields the rows after the header, or nothing if the table is missing, as on a kernel without IPv6 or SCTP. */
async function* rows(file: string): AsyncGenerator<string[]> {
  const input = createReadStream(file, { highWaterMark: 4096 });
  try {
    let isHeader = true;
    for await (const line of createInterface({ input })) {
      if (!isHeader) yield line.trim().split(/\s+/);
      isHeader = false;
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  } finally {
    input.destroy();
  }
}

/** The tables print an address as 32-bit words in the host's byte order. */
function decodeAddress(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  return bytes.length === 4 ? bytes.join('.') : canonical(bytes.toString('hex').replace(/(.{4})(?!$)/g, '$1:'));
}

function canonical(address: string): string {
  if (!address.includes(':')) return address;
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/, '');
}
