import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { closeClusterFolders } from './close-folders.ts';
import { ClusterPaths } from './paths.ts';

let paths: ClusterPaths;
const mode = (path: string) => statSync(join(paths.dir, path)).mode & 0o777;

beforeEach(() => {
  paths = new ClusterPaths(mkdtempSync(join(tmpdir(), 'cluster-')));
  // The permissions that an earlier release (commit faf274d) sets.
  for (const folder of ['', 'data', 'data/worker-1-containerd', 'pki', 'logs']) {
    mkdirSync(join(paths.dir, folder), { recursive: true });
    chmodSync(join(paths.dir, folder), 0o755);
  }
  for (const file of ['cluster.json', 'pki/ca.crt', 'logs/master-1.log', 'logs/master-1.log.1'])
    writeFileSync(join(paths.dir, file), '', { mode: 0o644 });
});
afterEach(() => rmSync(paths.dir, { recursive: true, force: true }));

describe('closeClusterFolders', () => {
  it("restricts the permissions that an earlier version left open, but not those of containerd's data directory", () => {
    expect(closeClusterFolders(paths)).toEqual([]);
    expect(['', 'data', 'pki', 'logs'].map(mode)).toEqual([0o700, 0o700, 0o700, 0o700]);
    expect(['cluster.json', 'pki/ca.crt', 'logs/master-1.log.1'].map(mode)).toEqual([0o600, 0o600, 0o600]);
    expect(mode('data/worker-1-containerd')).toBe(0o755);
  });

  it('does not change the mode of a cluster directory that also holds other files', () => {
    writeFileSync(join(paths.dir, 'notes.txt'), '');
    closeClusterFolders(paths);
    expect([mode(''), mode('data')]).toEqual([0o755, 0o700]);
  });
});
