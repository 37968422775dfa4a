/** Recognizes a server URL that leads to this machine. It makes no DNS query, so that it can be synchronous. */
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { lacksAddress } from '../lib/net/own-address.ts';

const hostsFile = '/etc/hosts';

/** Also true for a URL that cannot be parsed. */
export function mayBeLocalServer(server: string): boolean {
  const host = URL.parse(server)?.hostname.replace(/^\[|\]$|\.$/g, '');
  if (!host) return true;
  if (isIP(host) !== 0) return mayBeOwnAddress(host);
  if (/(^|\.)localhost$/.test(host) || host === hostname().toLowerCase()) return true;
  const lines = existsSync(hostsFile) ? readFileSync(hostsFile, 'utf8').toLowerCase().split('\n') : [];
  return lines.some((line) => {
    const [address = '', ...names] = line.replace(/#.*/, '').trim().split(/\s+/);
    return names.includes(host) && mayBeOwnAddress(address);
  });
}

/** An IPv4-mapped address is not examined further. */
const mayBeOwnAddress = (address: string) => address.startsWith('::ffff:') || !lacksAddress(address);
