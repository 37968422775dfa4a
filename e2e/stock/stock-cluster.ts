/**
 * A cluster in which everything except the API server and its store is stock Kubernetes: kube-controller-manager,
 * kube-scheduler, kubelet, kube-proxy and CoreDNS. Nodes join through standard TLS bootstrapping. Running `up` again
 * restarts any component that is down.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Node } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { networkOf, serverOf, stockFlags, stockKubeconfig } from '../support/stock-components.ts';
import {
  bootstrapKubeconfig,
  cniConfig,
  containerdConfig,
  kubeletConfig,
  type NodePaths,
  proxyConfig,
} from './files.ts';
import { type Host, ip, makeHost, namespacePath, removeHost } from './host.ts';
import { importImages } from './images.ts';
import { dnsObjects, joinObjects } from './objects.ts';
import { Programs } from './programs.ts';

const startMs = 180_000;
/**
 * The last octet of a node's address is this number plus the node's index. That is above Trimast's own hosts and below
 * the addresses that it assigns to Services.
 */
const firstAddress = 150;

export interface StockOptions {
  /** The directory with kubelet, kube-proxy, kube-controller-manager and kube-scheduler. */
  readonly bin: string;
  /** A directory of image archives to import into each node. Any other image is pulled from its registry. */
  readonly images?: string | undefined;
  readonly nodes: number;
  /** The number of masters for `trimast up`, if the cluster does not exist yet. */
  readonly masters: number;
}

interface StockNode extends NodePaths {
  readonly name: string;
  readonly host: Host;
}

export class StockCluster {
  readonly cluster: Cluster;
  readonly #dir: string;
  readonly #programs: Programs;

  constructor(dir: string) {
    this.cluster = new Cluster(resolve(dir));
    this.#dir = join(this.cluster.dir, 'stock');
    mkdirSync(this.#dir, { recursive: true });
    this.#programs = new Programs(this.#dir);
  }

  async up(options: StockOptions): Promise<void> {
    const { cluster } = this;
    const masters = ['--masters', String(options.masters), '--workers', '0', '--disable', 'scheduler,controllers'];
    await cluster.up(...(existsSync(join(cluster.dir, 'cluster.json')) ? [] : masters));
    for (const name of ['kube-controller-manager', 'kube-scheduler'] as const) {
      if (this.#programs.pidOf(name) !== undefined) continue;
      this.#programs.start(name, join(options.bin, name), await stockFlags(name, cluster));
    }
    const token = await this.#token();
    const nodes = Array.from({ length: options.nodes }, (_, index) => this.#node(index + 1));
    await Promise.all(nodes.map((node) => this.#startNode(node, options, token)));
    const ranges = await Promise.all(nodes.map((node) => this.#joined(node)));
    await this.#connect(nodes, ranges);
    for (const { name } of nodes) await cluster.kubectl(`wait --for=condition=Ready node/${name} --timeout=180s`);
    const network = networkOf(cluster);
    await this.#apply(dnsObjects(dnsAddress(network.serviceCidr), network.clusterDomain));
    await cluster.kubectl('-n kube-system rollout status deployment/coredns --timeout=180s');
  }

  /**
   * Stops the stock components, and removes the nodes' network namespaces, cgroups and files. The masters keep running
   * until `trimast down`.
   */
  async down(): Promise<void> {
    const names = this.#programs.names();
    const stop = (prefix: string) =>
      Promise.all(names.filter((name) => name.startsWith(prefix)).map((name) => this.#programs.stop(name)));
    await stop('kube');
    await stop('containerd');
    const folders = readdirSync(this.#dir).flatMap((name) => /^node-(\d+)$/.exec(name)?.[1] ?? []);
    for (const index of folders) {
      const { host, dir, socket } = this.#node(Number(index));
      await removeHost(host, dir, socket);
    }
    rmSync(this.#dir, { recursive: true, force: true });
  }

  /** Returns the lines of all programs' logs that match the pattern. */
  complaints(pattern: RegExp): string[] {
    return this.#programs.names().flatMap((name) =>
      readFileSync(this.#programs.logOf(name), 'utf8')
        .split('\n')
        .filter((line) => pattern.test(line))
        .map((line) => `${name}: ${line}`),
    );
  }

  #node(index: number): StockNode {
    const { bridge, hostCidr } = networkOf(this.cluster);
    const dir = join(this.#dir, `node-${index}`);
    const cgroup = `${bridge}-stock-${index}`;
    const address = hostCidr.replace(/\d+\/\d+$/, String(firstAddress + index));
    const host = { namespace: `${bridge}-stock-${index}`, link: `${bridge}s${index}`, address, cgroup };
    return { name: `stock-${index}`, dir, socket: join(dir, 'containerd.sock'), cgroup, host };
  }

  /**
   * Returns the bootstrap token, and creates it on first use. It is kept in a file, so that a later `up` uses the same
   * token.
   */
  async #token(): Promise<string> {
    const file = join(this.#dir, 'token');
    if (!existsSync(file)) {
      const [id, secret] = [randomBytes(3).toString('hex'), randomBytes(8).toString('hex')];
      await this.#apply(joinObjects(id, secret));
      writeFileSync(file, `${id}.${secret}`, { mode: 0o600 });
    }
    return readFileSync(file, 'utf8');
  }

  async #startNode(node: StockNode, { bin, images }: StockOptions, token: string): Promise<void> {
    const { cluster } = this;
    const { name, dir, socket, host } = node;
    const network = networkOf(cluster);
    const gateway = gatewayOf(network.hostCidr);
    for (const folder of ['cni', 'manifests', 'logs', 'kubelet']) mkdirSync(join(dir, folder), { recursive: true });
    await makeHost(host, network.bridge, gateway);
    const within = (program: string) => [`--net=${namespacePath(host.namespace)}`, program];
    const write = (file: string, text: string) => {
      const path = join(dir, file);
      // Writes only changed content, because kube-proxy exits whenever its configuration file is written.
      if (!existsSync(path) || readFileSync(path, 'utf8') !== text) writeFileSync(path, text, { mode: 0o600 });
      return path;
    };
    const containerd = write('containerd.toml', containerdConfig(node));
    this.#programs.start(`containerd-${name}`, 'nsenter', [...within('containerd'), '--config', containerd]);
    await waitFor(`containerd of ${name}`, async () => existsSync(socket), startMs);
    if (images) await importImages(socket, images);
    write('resolv.conf', `nameserver ${gateway}\n`);
    const caFile = join(cluster.dir, 'pki', 'ca.crt');
    const bootstrap = write('bootstrap.kubeconfig', bootstrapKubeconfig(await serverOf(cluster), caFile, token));
    const kubelet = kubeletConfig(node, caFile, dnsAddress(network.serviceCidr), network.clusterDomain);
    this.#programs.start(`kubelet-${name}`, 'nsenter', [
      ...within(join(bin, 'kubelet')),
      `--bootstrap-kubeconfig=${bootstrap}`,
      `--kubeconfig=${join(dir, 'kubelet.kubeconfig')}`,
      `--cert-dir=${join(dir, 'pki')}`,
      `--root-dir=${join(dir, 'kubelet')}`,
      `--hostname-override=${name}`,
      `--node-ip=${host.address}`,
      '--v=2',
      `--config=${write('kubelet.json', kubelet)}`,
    ]);
    const kubeconfig = await stockKubeconfig('system:kube-proxy', cluster);
    this.#programs.start(`kube-proxy-${name}`, 'nsenter', [
      ...within(join(bin, 'kube-proxy')),
      `--hostname-override=${name}`,
      `--config=${write('kube-proxy.json', proxyConfig(kubeconfig, network.podCidr))}`,
    ]);
  }

  /**
   * Configures CNI with the node's pod CIDR, and approves the node's serving certificate, which kube-controller-manager
   * does not do. Returns the pod CIDR.
   */
  async #joined({ name, dir }: StockNode): Promise<string> {
    const range = await waitFor(
      `the range of ${name}`,
      async () => (await this.cluster.json<Node>(`get node ${name}`)).spec?.podCIDR,
      startMs,
    );
    writeFileSync(join(dir, 'cni', '10-stock.conflist'), cniConfig(range, dir));
    await waitFor(`a certificate for ${name} to serve with`, () => this.#approveServing(name), startMs);
    return range;
  }

  async #approveServing(name: string): Promise<boolean> {
    const selector = '--field-selector=spec.signerName=kubernetes.io/kubelet-serving';
    const { items } = await this.cluster.json<{ items: ServingRequest[] }>(`get csr ${selector}`);
    const own = items.filter(({ spec }) => spec.username === `system:node:${name}`);
    for (const { metadata, status } of own) {
      if (!status?.conditions?.length) await this.cluster.kubectl(`certificate approve ${metadata.name}`);
    }
    return own.some(({ status }) => status?.certificate !== undefined);
  }

  /** Adds a route for each node's pod CIDR on the other nodes, the masters and this machine. */
  async #connect(nodes: readonly StockNode[], ranges: readonly string[]): Promise<void> {
    const members = (await this.cluster.status()).members.filter(({ kind }) => kind === 'master');
    const { bridge } = networkOf(this.cluster);
    const namespaces = [...members.map(({ name }) => `tm-${bridge.slice(2)}-${name}`)];
    for (const [index, { host }] of nodes.entries()) {
      const route = ['route', 'replace', ranges[index]!, 'via', host.address];
      await ip(...route);
      const others = nodes.filter((node) => node.host !== host).map((node) => node.host.namespace);
      for (const namespace of [...namespaces, ...others]) await ip('-n', namespace, ...route);
    }
  }

  async #apply(objects: readonly object[]): Promise<void> {
    const list = { apiVersion: 'v1', kind: 'List', items: objects };
    await this.cluster.kubectl('apply --server-side --force-conflicts -f -', JSON.stringify(list));
  }
}

interface ServingRequest {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly username: string };
  readonly status?: { readonly conditions?: readonly object[]; readonly certificate?: string };
}

const dnsAddress = (serviceCidr: string) => serviceCidr.replace(/\d+\/\d+$/, '10');
const gatewayOf = (hostCidr: string) => hostCidr.replace(/\d+\/\d+$/, '1');
