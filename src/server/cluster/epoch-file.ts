/**
 * `NAME.epoch.json`, beside a master's certificate, stores the latest cluster epoch that this host knows. The file is
 * outside the data directory, so that the master can reject an old data disk that is attached again. A later epoch in
 * the configuration takes precedence.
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
    // The file is missing, unreadable or not JSON. Most clusters stay in their first epoch and never write it.
    return configured;
  }
}

/** The epoch is durable when this returns, because other masters rely on it. */
export function writeEpoch(owner: Owner, known: KnownEpoch): void {
  replaceFileSync(fileOf(owner), `${JSON.stringify({ clusterId: owner.clusterId, ...known })}\n`);
}

function fileOf({ name, tls }: Owner): string {
  return join(dirname(tls.certFile), `${name}.epoch.json`);
}
