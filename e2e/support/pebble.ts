/** Let's Encrypt's test ACME server and its DNS server, on a test machine that stands for the internet. */
import { dirname } from 'node:path';
import { pebbleProgram } from './addon-programs.ts';
import { waitFor } from './cluster.ts';
import type { Machine } from './machines/machine.ts';
import type { MachineSet } from './machines/machine-set.ts';
import { must, succeeded } from './machines/run.ts';

const serverName = 'acme.example.test';

export class Pebble {
  readonly directoryUrl = `https://${serverName}:14000/dir`;
  /** The host path of the ACME endpoint's self-signed certificate. */
  readonly serverCaFile: string;
  readonly #machines: MachineSet;
  readonly #machine: Machine;

  /** `name` is the machine that runs both servers. It must mount this repository, where their programs are cached. */
  constructor(machines: MachineSet, name: string) {
    this.#machines = machines;
    this.#machine = machines.get(name);
    this.serverCaFile = `${machines.socketFolder}/acme.crt`;
  }

  /**
   * Starts the DNS server and makes it the resolver of all machines. It resolves only the ACME server and the names
   * that `publish` adds.
   */
  async startDns(): Promise<void> {
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', this.#keyFile];
    const names = ['-subj', `/CN=${serverName}`, '-addext', `subjectAltName=DNS:${serverName}`];
    await must('openssl', ['req', '-x509', '-days', '2', ...key, ...names, '-out', this.serverCaFile]);
    const unused = ['http01', 'https01', 'tlsalpn01', 'doh', 'defaultIPv4', 'defaultIPv6'].map((flag) => `-${flag}=`);
    await this.#machine.daemon('dns', await pebbleProgram('pebble-challtestsrv'), '-dnsserver=:53', ...unused);
    await waitFor('the DNS server', () => this.publish(serverName, this.#machine.address).then(() => true));
    for (const machine of this.#machines.machines) {
      await machine.writeFile('/etc/resolv.conf', `nameserver ${this.#machine.address}\n`);
    }
  }

  /** Adds an A record. */
  async publish(host: string, address: string): Promise<void> {
    const record = JSON.stringify({ host, addresses: [address] });
    await this.#curl('--data', record, `http://${this.#machine.address}:8055/add-a`);
  }

  /**
   * Starts the ACME server and returns the root certificate of its CA. Every order is validated over HTTP on port 80.
   */
  async startAcme(validitySeconds: number): Promise<string> {
    const pebble = {
      listenAddress: ':14000',
      managementListenAddress: ':15000',
      certificate: this.serverCaFile,
      privateKey: this.#keyFile,
      httpPort: 80,
      tlsPort: 443,
      retryAfter: { authz: 1, order: 1 },
      profiles: { default: { description: 'short-lived', validityPeriod: validitySeconds } },
    };
    await this.#machine.writeFile('/etc/pebble.json', JSON.stringify({ pebble }));
    const noRandomness = ['PEBBLE_VA_NOSLEEP=1', 'PEBBLE_WFE_NONCEREJECT=0', 'PEBBLE_AUTHZREUSE=0'];
    const command = [await pebbleProgram('pebble'), '-config=/etc/pebble.json', '-dnsserver=127.0.0.1:53'];
    await this.#machine.daemon('pebble', 'env', ...noRandomness, ...command);
    const trust = ['--cacert', this.serverCaFile, '--resolve', `${serverName}:15000:${this.#machine.address}`];
    return waitFor('the ACME server', () => this.#curl(...trust, `https://${serverName}:15000/roots/0`));
  }

  get #keyFile(): string {
    return `${dirname(this.serverCaFile)}/acme.key`;
  }

  async #curl(...args: string[]): Promise<string> {
    const command = ['curl', '--silent', '--show-error', '--fail', '--noproxy', '*', '--max-time', '10', ...args];
    return succeeded(command, await this.#machines.client(...command));
  }
}
