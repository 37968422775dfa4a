/**
 * Selects the proxy for a URL from `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, by Go's rules. `NO_PROXY` accepts `*`,
 * CIDR ranges, and, each with an optional port, IP addresses, `name` (including subdomains) and `.name` (subdomains
 * only). Loopback destinations never use a proxy. Pure.
 */
import { BlockList, isIP } from 'node:net';
import { parseLooseCidr } from '../net/ip-address.ts';

/**
 * Returns undefined if no proxy applies.
 *
 * @throws Error if the proxy URL is invalid or has an unsupported scheme
 */
export function proxyOf(url: URL, env: NodeJS.ProcessEnv): URL | undefined {
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const value = env[name] || env[name.toLowerCase()];
  // In a CGI program, `HTTP_PROXY` comes from the client's "Proxy" header and must not be trusted.
  if (!value || (name === 'HTTP_PROXY' && env.REQUEST_METHOD)) return undefined;
  const host = url.hostname.toLowerCase().replace(/^\[|\]$/g, '');
  const port = url.port || (url.protocol === 'https:' ? '443' : '80');
  if (isOwnMachine(host) || isExcepted(host, port, env.NO_PROXY || env.no_proxy || '')) return undefined;
  const proxy = new URL(/^[a-z0-9+.-]+:\/\//i.test(value) ? value : `http://${value}`);
  if (proxy.protocol !== 'http:' && proxy.protocol !== 'https:')
    throw new Error(
      `${name} uses the unsupported proxy scheme "${proxy.protocol.slice(0, -1)}"; http and https are supported`,
    );
  return proxy;
}

function isOwnMachine(host: string): boolean {
  return host === 'localhost' || (isIP(host) !== 0 && contains('127.0.0.0/8', host)) || host === '::1';
}

function isExcepted(host: string, port: string, exceptions: string): boolean {
  return exceptions
    .split(',')
    .map((one) => one.trim().toLowerCase())
    .some((one) => one === '*' || (one !== '' && matches(one, host, port)));
}

function matches(exception: string, host: string, port: string): boolean {
  if (exception.includes('/')) return isIP(host) !== 0 && contains(exception, host);
  const [, bracketed, plain = '', wantedPort] = /^(?:\[(.*)\]|(.*?))(?::(\d+))?$/.exec(
    isIP(exception) === 6 ? `[${exception}]` : exception,
  )!;
  if (wantedPort !== undefined && wantedPort !== port) return false;
  const name = (bracketed ?? plain).replace(/^\*\./, '.');
  if (name === '') return false;
  if (isIP(name) !== 0) return isIP(host) !== 0 && contains(`${name}/${isIP(name) === 4 ? 32 : 128}`, host);
  return name.startsWith('.') ? host.endsWith(name) : host === name || host.endsWith(`.${name}`);
}

function contains(range: string, address: string): boolean {
  // The length may have any number of leading zeros.
  const cidr = parseLooseCidr(range.replace(/\/0+(?=\d)/, '/'));
  if (!cidr) return false;
  const list = new BlockList();
  list.addSubnet(cidr.address, cidr.bits, `ipv${cidr.family}`);
  return list.check(address, isIP(address) === 4 ? 'ipv4' : 'ipv6');
}
