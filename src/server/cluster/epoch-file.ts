/**
 * `NAME.epoch.json` beside a master's certificate: the latest epoch of its cluster that this machine knows. It does not lie with the data, for it has to
 * refuse an old disk that comes back. What the configuration says counts where it is later.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { replaceFileSync } from '../../lib/fs/durable-file.ts';
import type { KnownEpoch } from '../../raft/index.ts';
import type { MasterConfig } from '../config.ts';

type Owner = Pick<MasterConfig, 'name' | 'clusterId' | 'epoch'> & { readonly tls: { readonly certFile: string } };

export function readEpoch(owner: Owner): KnownEpoch {
  const configured = { epoch: owner.epoch ?? 1 };
  try {
    const { clusterId, epoch, proposer } = JSON.parse(readFileSync(fileOf(owner), 'utf8'));
    const counts = clusterId === owner.clusterId && Number.isSafeInteger(epoch) && epoch >= configured.epoch;
    return counts ? { epoch, ...(proposer !== undefined && { proposer }) } : configured;
  } catch {
    // Most clusters have only one epoch.
    return configured;
  }
}

/** On disk when it returns: others rely on it. */
export function writeEpoch(owner: Owner, known: KnownEpoch): void {
  replaceFileSync(fileOf(owner), `${JSON.stringify({ clusterId: owner.clusterId, ...known })}\n`);
}

function fileOf({ name, tls }: Owner): string {
  return join(dirname(tls.certFile), `${name}.epoch.json`);
}
