/**
 * Checks that production code in `src` renames files only through durable-file.ts, apart from the exceptions below. A
 * rename without a sync can leave an empty or missing file after a power cut.
 */
import { globSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** The exempt files and directories, each with the reason. */
const exceptions: Readonly<Record<string, string>> = {
  'src/lib/fs/durable-file.ts': 'the writer',
  'src/raft/': 'has its own file layer, with fault injection',
  'src/backup/folder-target.ts': 'streams a backup, and syncs it and its directory',
  'src/storage/local/shelf.ts': 'syncs its records and directories',
  'src/registry/blobs/blob-folder.ts': 'syncs a layer and its checksums with one pass over their directories',
  'src/log-agent/': 'rotates logs, which are not synced themselves',
  'src/apiserver/audit/log-file.ts': 'rotates a log, which is not synced itself',
  'src/node-agent/volumes/atomic-writer.ts':
    'a sync would slow down pod starts, and the files are rewritten after a reboot',
  'src/node-agent/volumes/lease/volume-leases.ts':
    'must not wait for a stalled disk, and the files are not needed after a reboot',
  'src/cli/local-cluster/lock.ts': 'a lock file is meaningless once its process has exited',
};

const fsImport = /import\s+([^;'"]*?)\s+from\s+'(?:node:)?fs(?:\/promises)?'/g;
const dynamicImport = /(\{[^{}]*\}|\w+)\s*=\s*await import\('(?:node:)?fs(?:\/promises)?'\)/g;

export function usesRename(source: string): boolean {
  return [...source.matchAll(fsImport), ...source.matchAll(dynamicImport)].some(([, bindings = '']) => {
    if (/\brename(Sync)?\b/.test(bindings)) return true;
    const names = bindings.match(/\w+/g) ?? [];
    return names.some((name) => new RegExp(`\\b${name}(\\.promises)?\\.rename(Sync)?\\b`).test(source));
  });
}

if (import.meta.main) {
  const root = resolve(import.meta.dirname, '..');
  const violations = globSync('src/**/*.ts', { cwd: root })
    .filter((file) => !/\.test\.ts$|\/testing\//.test(file))
    .filter((file) => !Object.keys(exceptions).some((prefix) => file.startsWith(prefix)))
    .filter((file) => usesRename(readFileSync(join(root, file), 'utf8')));
  for (const file of violations)
    console.error(
      `${file} uses rename from node:fs: use replaceFile or renameDurably from src/lib/fs/durable-file.ts instead`,
    );
  console.log(`renames: ${violations.length} violations`);
  process.exit(violations.length === 0 ? 0 : 1);
}
