import { expect, test } from 'vitest';
import { type Call, grpcStatus, type Method } from '../../lib/lean-grpc/index.ts';
import { whileServing } from './serving-watches.ts';

test('a stale master ends and refuses watches, and reports "no leader" only to clients that require a leader', () => {
  const stale = new AbortController();
  const serving = { staleReason: () => 'cut off', watchSignal: () => stale.signal, onChange: () => () => undefined };
  let handled = 0;
  const method: Method = { kind: 'stream', handle: () => void handled++ };
  const [, guarded] = whileServing(serving, [['/etcdserverpb.Watch/Watch', method]])[0]!;
  const failures: unknown[] = [];
  const open = (hasLeader?: string) => {
    const call = { header: () => hasLeader, onClosed() {}, fail: (...failure: unknown[]) => failures.push(failure) };
    if (guarded.kind === 'stream') guarded.handle(call as unknown as Call);
  };
  open();
  open('true');
  expect(failures).toEqual([]);
  stale.abort();
  open();
  const messages = ['etcdserver: cut off', 'etcdserver: no leader', 'etcdserver: cut off'];
  expect(failures).toEqual(messages.map((message) => [grpcStatus.unavailable, message]));
  expect(handled).toBe(2);
});
