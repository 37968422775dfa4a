import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { agentCertificate } from '../../pki/identities.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { NodeClient } from './node-client.ts';
import { KeepsNoImagesError } from './node-store.ts';

it('throws KeepsNoImagesError for a 404 with an empty body, but not for 401, 403 or 500', async () => {
  const pki = new PkiDirectory(mkdtempSync(join(tmpdir(), 'node-client-')));
  await pki.init('test');
  await pki.ensure('n1', agentCertificate('n1', ['127.0.0.1']));
  const { caFile, certFile, keyFile } = pki.files('n1');
  const current = { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
  let status = 0;
  const server = createServer(current, (_, response) => response.writeHead(status).end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = new NodeClient({ current });
  onTestFinished(() => {
    client.close();
    server.close();
    rmSync(pki.path, { recursive: true });
  });
  const node = { name: 'n1', host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  for (status of [404, 401, 403, 500]) {
    const error = await client.list(node).catch((cause: unknown) => cause);
    expect(error).toMatchObject({ code: 'UNAVAILABLE', message: expect.stringContaining(`answered ${status}`) });
    expect(error instanceof KeepsNoImagesError, `status ${status}`).toBe(status === 404);
  }
});
