/**
 * The node's own resolver configuration, for pods that inherit it. Pods cannot reach a resolver on loopback, so
 * systemd-resolved's list of upstream servers is preferred in that case, unless a file is configured.
 */
import { readFileSync, statSync } from 'node:fs';
import { isIP } from 'node:net';
import type { DnsConfig } from '../runtime/runtime.ts';
import { parseResolvConf } from './pod-dns.ts';

const usual = '/etc/resolv.conf';
const behindResolved = '/run/systemd/resolve/resolv.conf';

/**
 * Rereads the file when it changes, because networks change while a node runs. `file` is the configured path, if any.
 */
export class HostDns {
  readonly #files: readonly string[];
  #signature = '';
  #current: DnsConfig = { servers: [], searches: [], options: [] };

  constructor(file: string | undefined, files = [usual, behindResolved]) {
    this.#files = file === undefined ? files : [file];
  }

  get current(): DnsConfig {
    const signature = this.#files.map((file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs).join();
    if (signature === this.#signature) return this.#current;
    this.#signature = signature;
    const found = this.#files.map(read).filter((config) => config.servers.length > 0);
    this.#current = found.find(({ servers }) => !servers.every(isLoopback)) ?? found[0] ?? this.#current;
    return this.#current;
  }
}

function read(file: string): DnsConfig {
  try {
    return parseResolvConf(readFileSync(file, 'utf8'));
  } catch {
    // A missing or unreadable file contributes no resolvers.
    return { servers: [], searches: [], options: [] };
  }
}

function isLoopback(server: string): boolean {
  return server === '::1' || (isIP(server) === 4 && server.startsWith('127.'));
}
