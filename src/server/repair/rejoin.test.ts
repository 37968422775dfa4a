import * as grpc from '@grpc/grpc-js';
import { expect, test, vi } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import type { MasterConfig } from '../config.ts';
import { rejoin } from './rejoin.ts';

const unary = vi.hoisted(() => vi.fn());
vi.mock('../../lib/grpc/service.ts', () => ({
  clientCredentials: () => undefined,
  GrpcClient: class {
    unary = unary;
    close = () => undefined;
  },
}));
vi.mock('../cluster/member-directory.ts', () => ({
  addressesToAsk: () => ['m2:6444', 'm3:6444'],
  configured: () => ({ id: 1 }),
}));

test('one unavailable master is reported with its address and error, and not as a lost quorum', async () => {
  unary.mockRejectedValueOnce({ code: grpc.status.UNAVAILABLE, details: 'connection refused' }).mockResolvedValue({});
  const onRefusal = vi.fn();
  const { signal } = new AbortController();
  expect(await rejoin({ memberId: 1 } as MasterConfig, 'no data', silentLogger, signal, onRefusal)).toBe(true);
  expect(onRefusal.mock.calls).toEqual([
    [expect.stringMatching(/^the request to m2:6444 failed \(connection refused\)\. If .*"trimast recover"$/)],
  ]);
});
