import { expect, it, vi } from 'vitest';
import type { Node } from '../api/generated/types/core-v1.ts';
import { FakeApiClient } from '../client/testing/fake-api-client.ts';
import { systemClock as clock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { registerNode } from './node-registration.ts';

it('creates a Node with its volumes in use, so that none is detached before the status is written', async () => {
  const client = new FakeApiClient(clock);
  const create = vi.spyOn(client, 'create');
  const volumesInUse = ['kubernetes.io/csi/disks.example.com^disk'];
  const hello: Node = { status: { volumesInUse, conditions: [{ type: 'Ready', status: 'True' }] } };
  await registerNode(client, 'a', hello, { clock, signal: new AbortController().signal, logger: silentLogger });
  expect(create.mock.calls[0]?.[1]).toMatchObject({ status: { volumesInUse } });
});
