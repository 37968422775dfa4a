import { expect, it } from 'vitest';
import { answerAsk } from './answer.ts';
import { PodLeases } from './pod-leases.ts';
import { type LeaseRecord, recordAnnotation, recordOf } from './record.ts';
import { planTakeover } from './takeover.ts';
import { leaseMs, marginMs, nodeLossAnnotation, nodeLossOf, stopEarlyMs } from './terms.ts';

const nodeWith = (record?: LeaseRecord) => ({
  metadata: { uid: 'u', ...(record && { annotations: { [recordAnnotation]: JSON.stringify(record) } }) },
});

it('a lease is granted unless it is revoked, the Node is gone, or the node holds volumes from an earlier epoch', () => {
  const ask = { askedMs: 5, epoch: '' };
  expect(answerAsk(ask, nodeWith())).toEqual({ askedMs: 5, epoch: 'u', granted: true });
  expect(answerAsk({ ...ask, epoch: 'u' }, nodeWith()).granted).toBe(true);
  expect(answerAsk({ ...ask, epoch: 'u' }, nodeWith({ epoch: 'e', state: 'open' })).granted).toBe(false);
  for (const state of ['revoked', 'free'] as const)
    expect(answerAsk(ask, nodeWith({ epoch: 'e', state }))).toEqual({ askedMs: 5, epoch: 'e', granted: false });
  expect(answerAsk({ ...ask, epoch: 'u' }, undefined).granted).toBe(false);
});

it('an unreadable record counts as revoked', () => {
  expect(recordOf({ metadata: { annotations: { [recordAnnotation]: 'yes' } } }).state).toBe('revoked');
  expect(recordOf({ metadata: { annotations: { [recordAnnotation]: '{"epoch":1}' } } }).state).toBe('revoked');
});

it("a lease runs from the request's send time, and a new epoch ends it until the volumes are released", () => {
  let nowMs = 1_000;
  const leases = new PodLeases({ nowMs: () => nowMs });
  leases.add('pod');
  const ask = leases.ask();
  nowMs += 4_000;
  leases.take({ ...ask, epoch: 'e1', granted: true });
  expect(leases.leftMs).toBe(leaseMs - 4_000);
  leases.begin('pod');
  expect(leases.ask().epoch).toBe('e1');
  nowMs += leaseMs - 4_000 - stopEarlyMs;
  expect(leases.isUsable).toBe(false);
  leases.take({ askedMs: nowMs, epoch: 'e1', granted: true });
  expect(leases.isUsable).toBe(true);
  nowMs++;
  leases.take({ askedMs: nowMs, epoch: 'e2', granted: false });
  expect(leases.isUsable).toBe(false);
  // A grant in the new epoch is ignored while volumes are mounted.
  leases.take({ askedMs: nowMs + 1, epoch: 'e2', granted: true });
  expect(leases.isUsable).toBe(false);
  leases.released('pod');
  expect(leases.ask().epoch).toBe('');
  leases.take({ askedMs: nowMs + 2, epoch: 'e2', granted: true });
  expect(leases.isUsable).toBe(true);
  // A late response from the old epoch is ignored.
  leases.take({ askedMs: nowMs + 1, epoch: 'e1', granted: true });
  expect(leases.ask().epoch).toBe('');
  expect(leases.isUsable).toBe(true);
});

it("a restarted agent keeps the previous lease, and assumes that its pods' volumes are mounted", () => {
  const leases = new PodLeases({ nowMs: () => 0, lease: { epoch: 'e', untilMs: 9_000 }, pods: ['pod'] });
  expect(leases.isUsable).toBe(true);
  expect(leases.ask().epoch).toBe('e');
});

it('the leader revokes the lease and waits for it to expire before it takes the volumes', () => {
  const pod = { isOver: false, volumes: ['pv'] };
  const open: LeaseRecord = { epoch: 'e', state: 'open' };
  const view = { record: open, isLost: true, knownForMs: 0, pods: [pod], attached: ['pv', 'other'] };
  expect(planTakeover({ ...view, isLost: false })).toEqual({ do: 'nothing' });
  expect(planTakeover({ ...view, pods: [] })).toEqual({ do: 'nothing' });
  expect(planTakeover(view)).toEqual({ do: 'revoke' });
  const revoked = { ...view, record: { epoch: 'f', state: 'revoked' } as const };
  expect(planTakeover({ ...revoked, knownForMs: 1_000 })).toEqual({ do: 'wait', leftMs: leaseMs + marginMs - 1_000 });
  // The takeover continues even if the node comes back.
  expect(planTakeover({ ...revoked, isLost: false, knownForMs: leaseMs + marginMs })).toEqual({
    do: 'free',
    volumes: ['pv'],
  });
  const free = { ...view, record: { epoch: 'f', state: 'free', volumes: ['pv'] } as const };
  expect(planTakeover(free)).toEqual({ do: 'take', pods: [pod], volumes: ['pv'] });
  expect(planTakeover({ ...free, pods: [] })).toEqual({ do: 'take', pods: [], volumes: ['pv'] });
  expect(planTakeover({ ...free, pods: [], attached: ['other'] })).toEqual({ do: 'open' });
  const late = { isOver: false, volumes: ['late'] };
  expect(planTakeover({ ...free, pods: [late] })).toEqual({ do: 'free', volumes: ['pv', 'late'] });
});

it('an unknown annotation value on a StorageClass is rejected', () => {
  const of = (word: string) => ({ metadata: { annotations: { [nodeLossAnnotation]: word } } });
  expect(nodeLossOf(of('move'))).toEqual({ [nodeLossAnnotation]: 'move' });
  expect(nodeLossOf({})).toEqual({});
  expect(() => nodeLossOf(of('Move'))).toThrow('is "Move", but it must be "move" or "stay"');
});
