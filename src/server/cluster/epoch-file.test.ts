import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readEpoch, writeEpoch } from './epoch-file.ts';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-epoch-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

test("readEpoch returns the later of the configured and the stored epoch, and ignores another cluster's file", () => {
  const owner = { name: 'm1', clusterId: 'c', tls: { certFile: join(dir, 'm1.crt') } };
  expect(readEpoch(owner)).toEqual({ epoch: 1 });
  writeEpoch(owner, { epoch: 7, proposer: 3 });
  expect(readEpoch(owner)).toEqual({ epoch: 7, proposer: 3 });
  expect(readEpoch({ ...owner, epoch: 9 })).toEqual({ epoch: 9 });
  expect(readEpoch({ ...owner, clusterId: 'other' })).toEqual({ epoch: 1 });
  expect(readEpoch({ ...owner, name: 'm2' })).toEqual({ epoch: 1 });
  writeFileSync(join(dir, 'm1.epoch.json'), 'damaged');
  expect(readEpoch(owner)).toEqual({ epoch: 1 });
});
