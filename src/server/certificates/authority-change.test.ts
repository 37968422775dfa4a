import { describe, expect, test } from 'vitest';
import { type AuthorityChange, instructionsOf, nextStep, takeBack, waitingFor } from './authority-change.ts';
import type { CertificateRecord } from './certificate-registry.ts';

const begun: AuthorityChange = {
  step: 'trust',
  sinceMs: 0,
  next: 'PEM of NEW and ROOT',
  signer: 'NEW',
  fingerprints: ['NEW', 'ROOT'],
  previous: ['OLD'],
  without: [],
  keepOld: false,
};

function member(name: string, signedBy: string, ...trusted: string[]): [string, CertificateRecord] {
  return [name, { name, kind: 'node', beginsMs: 0, endsMs: 1, issuer: '', signedBy, trusted, reportedMs: 0 }];
}

describe('CA rotation', () => {
  test('advances step by step, and each step waits for all members', () => {
    const everybody = ['a', 'b', 'c'];
    const steps: [change: AuthorityChange, done: [string, CertificateRecord], not: [string, CertificateRecord]][] = [
      [begun, member('a', 'OLD', 'OLD', 'NEW', 'ROOT'), member('b', 'OLD', 'OLD', 'NEW')],
      [nextStep(begun, 1), member('a', 'NEW', 'OLD', 'NEW', 'ROOT'), member('b', 'OLD', 'OLD', 'NEW', 'ROOT')],
      [nextStep(nextStep(begun, 1), 2), member('a', 'NEW', 'NEW', 'ROOT'), member('b', 'NEW', 'OLD', 'NEW', 'ROOT')],
    ];
    expect(steps.map(([{ step }]) => step)).toEqual(['trust', 'issue', 'drop']);
    // Member "c" has never reported.
    for (const [change, done, not] of steps)
      expect(waitingFor(change, everybody, new Map([done, not])), change.step).toEqual(['b', 'c']);
    expect(nextStep(steps[2]![0], 3).step).toBe('done');
    expect(waitingFor({ ...begun, without: ['b', 'c'] }, everybody, new Map([steps[0]![1]]))).toEqual([]);
  });

  test('members first trust the new CA, renew once it signs, and drop the old CA last', () => {
    const told = (change: AuthorityChange | undefined) => instructionsOf(change, 'OLD');
    expect(told(undefined)).toEqual({ trust: '', drop: [], renew: false });
    expect(told(begun)).toEqual({ trust: begun.next, drop: [], renew: false });
    expect(told({ ...begun, step: 'issue' })).toEqual({ trust: begun.next, drop: [], renew: true });
    // This also covers members that were offline during the rotation.
    for (const step of ['drop', 'done'] as const)
      expect(told({ ...begun, step })).toEqual({ trust: begun.next, drop: ['OLD'], renew: true });
    expect(instructionsOf({ ...begun, step: 'issue' }, 'NEW').renew).toBe(false);
  });

  test('keepOld pauses the rotation before the old CA is dropped, and takeBack restores the old CA', () => {
    const kept: AuthorityChange = { ...begun, step: 'issue', keepOld: true };
    expect(nextStep(kept, 5)).toBe(kept);
    const back = takeBack(begun, { next: 'PEM of OLD', signer: 'OLD', fingerprints: ['OLD'] }, 5);
    expect(back).toMatchObject({ step: 'drop', signer: 'OLD', previous: ['NEW', 'ROOT'] });
    expect(instructionsOf(back, 'OLD')).toEqual({ trust: 'PEM of OLD', drop: ['NEW', 'ROOT'], renew: false });
  });
});
