import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import { inspectFolder } from './offline.ts';
import { RocksLogStorage } from './rocks-log-storage.ts';

/** Finds an identity whose record checksum contains a brace, which must not be mistaken for the start of the JSON. */
function identityWithBraceInChecksum() {
  for (let n = 0; ; n++) {
    const identity = { clusterId: `c-${n}#1`, memberId: 1 };
    const checksum = Buffer.alloc(4);
    checksum.writeUInt32LE(crc32(JSON.stringify(identity)));
    if (checksum.includes('{')) return identity;
  }
}

test('inspectFolder reads the identity even if its checksum contains a brace', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'trimast-offline-'));
  try {
    const identity = identityWithBraceInChecksum();
    const log = await RocksLogStorage.open(join(dir, 'log'), identity);
    await log.close();
    expect(await inspectFolder(dir)).toMatchObject({ state: 'ok', identity });
  } finally {
    rmSync(dir, { recursive: true });
  }
});
