/**
 * The record of a trial upgrade. It is a ConfigMap, because `trimast upgrade --trial` must store it before the first
 * master restarts, through masters that may know nothing of trials. Pure.
 */
import type { ConfigMap } from './generated/types/core-v1.ts';

export const trialObject = { namespace: 'kube-system', name: 'trimast-upgrade-trial' } as const;

export interface TrialRecord {
  /** The version that the trial started from, and that a rollback returns to. */
  readonly fromVersion: string;
  /** The highest feature level that this version supports. */
  readonly fromLevel: number;
  readonly startedAt: string;
  /** Set by `trimast upgrade --finalize`. The leader then raises the feature level and deletes the record. */
  readonly isFinalizing: boolean;
}

export const finalizeAdvice = 'finalize the upgrade with "trimast upgrade --finalize"';

export function encodeTrial({ fromVersion, fromLevel, startedAt, isFinalizing }: TrialRecord): ConfigMap {
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: trialObject,
    data: { fromVersion, fromLevel: String(fromLevel), startedAt, phase: isFinalizing ? 'finalizing' : 'trial' },
  };
}

/** Never fails: a record with missing or damaged fields holds everything back. */
export function decodeTrial({ data = {} }: Pick<ConfigMap, 'data'>): TrialRecord {
  const { fromVersion = 'unknown', fromLevel = '', startedAt = 'an unknown time', phase } = data;
  return {
    fromVersion,
    fromLevel: /^\d{1,6}$/.test(fromLevel) ? Number(fromLevel) : 0,
    startedAt,
    isFinalizing: phase === 'finalizing',
  };
}

/** Returns one line for users, with the command that ends the trial. */
export function describeTrial({ fromVersion, startedAt, isFinalizing }: TrialRecord): string {
  if (isFinalizing) return 'the upgrade is being finalized, which needs every master to run the new version';
  return `on trial since ${startedAt}: new formats and features are held back, so that you can roll back to ${fromVersion}. To end the trial, ${finalizeAdvice}`;
}
