/**
 * Compares the resident memory of three masters and three etcd members, when idle and after minutes of 1 KiB writes to
 * 100,000 keys:
 *
 *   TRIMAST_ETCD_BIN=DIR ./trimast bench memory [SECONDS] [WRITES-PER-SECOND]     default 300 and 2000
 *
 * DIR holds etcd and benchmark. The systems run one after the other, with mutual TLS, under etcd's `benchmark put`. The
 * memory of each member is printed every 10 seconds, with Trimast's leader first. The result is the largest member at
 * the end.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startEtcd } from '../e2e/compat/etcd/start-etcd.ts';
import { Cluster } from '../e2e/support/cluster.ts';
import { masterCertificate } from '../src/pki/identities.ts';
import { PkiDirectory } from '../src/pki/pki-directory.ts';
import { describeMemory, largest, type ProcessMemory, processMemory } from './node/process-memory.ts';

const bin = process.env.TRIMAST_ETCD_BIN;
if (!bin) throw new Error('set TRIMAST_ETCD_BIN to the directory that holds etcd and its benchmark tool');
const seconds = Number(process.argv[2] ?? 300);
const perSecond = Number(process.argv[3] ?? 2_000);
const settleMs = 20_000;
const sampleMs = 10_000;

interface Side {
  readonly name: string;
  readonly endpoints: string;
  readonly tls: readonly string[];
  readonly pids: readonly number[];
}

interface Figures {
  readonly idle: ProcessMemory;
  readonly busy: ProcessMemory;
}

async function measure({ name, endpoints, tls, pids }: Side): Promise<Figures> {
  await new Promise((resolve) => setTimeout(resolve, settleMs));
  const idle = pids.map(processMemory);
  console.log(`${name}: idle ${describeMemory(...idle)}`);
  const startedMs = performance.now();
  const sampler = setInterval(() => {
    const atS = ((performance.now() - startedMs) / 1_000).toFixed(0);
    console.log(`${name}: after ${atS} s ${describeMemory(...pids.map(processMemory))}`);
  }, sampleMs);
  const load = ['--clients=100', '--conns=10', 'put', `--rate=${perSecond}`, `--total=${seconds * perSecond}`];
  const values = ['--key-size=16', '--val-size=1024', '--sequential-keys', '--key-space-size=100000'];
  const args = [`--endpoints=${endpoints}`, ...tls, '--target-leader', ...load, ...values];
  try {
    await promisify(execFile)(join(bin!, 'benchmark'), args, { maxBuffer: 16 << 20 });
  } finally {
    clearInterval(sampler);
  }
  const busy = pids.map(processMemory);
  const took = ((performance.now() - startedMs) / 1_000).toFixed(0);
  console.log(`${name}: after ${seconds * perSecond} writes in ${took} s ${describeMemory(...busy)}`);
  return { idle: largest(idle), busy: largest(busy) };
}

async function ofTrimast(): Promise<Figures> {
  const cluster = new Cluster();
  try {
    await cluster.up('--workers', '0');
    const { etcd, members } = (await cluster.status()) as unknown as {
      etcd: { endpoints: string[]; caFile: string; certFile: string; keyFile: string };
      members: { kind: string; pid: number; leader?: boolean }[];
    };
    const masters = members.filter(({ kind }) => kind === 'master').sort((a, b) => +!!b.leader - +!!a.leader);
    return await measure({
      name: 'trimast',
      endpoints: etcd.endpoints.join(','),
      tls: [`--cacert=${etcd.caFile}`, `--cert=${etcd.certFile}`, `--key=${etcd.keyFile}`],
      pids: masters.map(({ pid }) => pid),
    });
  } finally {
    await cluster.destroy();
  }
}

async function ofEtcd(): Promise<Figures> {
  const dir = mkdtempSync(join(tmpdir(), 'bench-memory-pki-'));
  const pki = new PkiDirectory(dir);
  await pki.init('etcd');
  const names = { name: 'etcd', addresses: ['127.0.0.1'], clusterDomain: 'cluster.local' };
  await pki.ensure('etcd', masterCertificate(names));
  const etcd = await startEtcd(join(bin!, 'etcd'), pki.files('etcd'));
  try {
    return await measure({ name: 'etcd', ...etcd });
  } finally {
    await etcd.stop();
    rmSync(dir, { recursive: true });
  }
}

for (const [name, { idle, busy }] of Object.entries({ trimast: await ofTrimast(), etcd: await ofEtcd() }))
  console.log(`${name}, largest member: idle ${describeMemory(idle)}; after the writes ${describeMemory(busy)}`);
console.log(
  "Not counted: the page cache of Trimast's value file. etcd maps its database, which counts as file-backed.",
);
