import { expect, test } from 'vitest';
import { assessHealth } from './health.ts';

const follower = { leaderId: 2, isLeader: false, isStalled: false, diskMs: 10, pendingWriteMs: 0, followers: [] };
const link = { id: 2, name: 'b', address: 'b:6445' };
const peer = { id: 2, roundTripMs: 40, diskMs: 10, isStalled: false };
const leader = { ...follower, leaderId: 1, isLeader: true, followers: [peer] };

test('ordinary latencies and a connection that is being reopened are not reported', () => {
  const links = [{ ...link, down: { forMs: 200, reason: 'reset' } }];
  for (const member of [follower, leader]) expect(assessHealth(member, links)).toEqual({ warnings: [], diskMs: 10 });
});

test.each([
  [/^slow disk: an fsync takes 250 ms/, { diskMs: 250 }],
  [/^stalled disk: .* 7 s/, { pendingWriteMs: 7_000 }],
  [/^slow link to b \(b:6445\).* 150 ms/, { followers: [{ ...peer, roundTripMs: 150 }] }],
  [/^bad link to b .*MTU/, { followers: [{ ...peer, isStalled: true }] }],
])('a leader reports a warning that matches %s, but no problem', (warning, measured) => {
  expect(assessHealth({ ...leader, ...measured }, [link])).toMatchObject({
    problem: undefined,
    warnings: [expect.stringMatching(warning)],
  });
});

test("a follower's stalled disk is not blamed on the link", () => {
  const followers = [{ ...peer, isStalled: true, diskMs: 20_000 }];
  expect(assessHealth({ ...leader, followers }, [link]).warnings).toEqual([]);
});

test('a stalled leader, a stalled follower and a follower without a link to its leader each report a problem', () => {
  const down = [{ ...link, down: { forMs: 5_000, reason: 'no answer' } }];
  expect(assessHealth({ ...leader, isStalled: true }, [link]).problem).toMatch(/cannot commit/);
  expect(assessHealth({ ...follower, isStalled: true }, [link]).problem).toMatch(/from the leader b has stalled/);
  expect(assessHealth(follower, down).problem).toMatch(/cannot be forwarded/);
  expect(assessHealth({ ...follower, leaderId: 3 }, down).problem).toBeUndefined();
});
