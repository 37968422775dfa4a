import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { reachCluster } from '../reach/index.ts';
import { backupList } from './backup.ts';

vi.mock('../reach/index.ts', () => ({ reachCluster: vi.fn() }));

it("without --to, the --s3 options override the schedule's settings, and the environment does not", async () => {
  const dir = mkdtempSync(join(tmpdir(), 'backup-list-'));
  const signers: string[] = [];
  const server = createServer(({ headers }, response) => {
    const [, key, region] = /Credential=(\w+)\/\d+\/(\w+)/.exec(headers.authorization ?? '') ?? [];
    signers.push(`${key} ${region}`);
    response.end('<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const stdout = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => {
    stdout.mockRestore();
    vi.unstubAllEnvs();
    server.close().closeAllConnections();
    rmSync(dir, { recursive: true });
  });
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
  const keysFile = (id: string) => {
    writeFileSync(join(dir, id), `AWS_ACCESS_KEY_ID=${id}\nAWS_SECRET_ACCESS_KEY=secret\n`, { mode: 0o600 });
    return join(dir, id);
  };
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const s3 = { endpoint, region: 'north', credentialsFile: keysFile('OLD') };
  vi.mocked(reachCluster).mockReturnValue({ backup: { to: 's3://bucket/state', schedule: '1h', s3 } } as never);

  await backupList({ dir, s3Endpoint: endpoint, s3Credentials: keysFile('NEW') });
  await backupList({ dir, s3Region: 'south' });
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'SHELL');
  await backupList({ dir });
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
  vi.stubEnv('AWS_REGION', 'west');
  await backupList({ dir, s3Region: 'south' });
  await backupList({ dir, s3Credentials: keysFile('NEW') });
  expect(signers).toEqual(['NEW north', 'OLD south', 'OLD north', 'OLD south', 'NEW north']);
});
