/** Serves `/debug/control-plane`: details of each master, the leader history and the backup status. */
import { describeMasters, type HeardMasters, leaderAmong, type SeenMaster } from './all-masters.ts';
import type { BackupLoopStatus } from './backup-loop.ts';
import { mergeHistories } from './leadership-history.ts';
import type { MachineUse } from './machine-use.ts';

export interface DescribedMaster extends SeenMaster {
  /** The number of committed log entries that this master has not applied yet. Undefined if unknown. */
  readonly behind?: number | undefined;
  /** The master's start time, in Unix milliseconds. */
  readonly beganMs?: number | undefined;
  readonly machine?: MachineUse | undefined;
  readonly stateBytes?: number | undefined;
}

export interface ControlPlane {
  readonly nowMs: number;
  readonly masters: readonly DescribedMaster[];
  readonly leaders: {
    readonly sinceMs: number;
    readonly reigns: readonly {
      readonly term: number;
      readonly name: string;
      readonly fromMs: number;
      readonly untilMs?: number | undefined;
    }[];
  };
  readonly backups: BackupLoopStatus & { readonly configured: boolean };
}

/** `configured` says whether this master would take backups as leader. Pure. */
export function describeControlPlane(seen: HeardMasters, configured: boolean, nowMs: number): ControlPlane {
  const { own, heard } = seen;
  const leader = leaderAmong(heard);
  const masters = describeMasters(seen).masters.map((master, index): DescribedMaster => {
    const { appliedIndex, beganMs, machine, stateBytes } = heard[index] ?? {};
    const isKnown = leader?.commitIndex !== undefined && appliedIndex !== undefined;
    const behind = isKnown ? Math.max(0, leader.commitIndex! - appliedIndex) : undefined;
    return { ...master, behind, beganMs, machine, stateBytes };
  });
  const nameOf = (id: number) => own.members.find((member) => member.id === id)?.name ?? `member ${id}`;
  // Masters of earlier versions keep no leader history.
  const { sinceMs, reigns } = mergeHistories(heard.flatMap((status) => status?.leaders ?? []));
  return {
    nowMs,
    masters,
    leaders: { sinceMs, reigns: reigns.map(({ leaderId, ...reign }) => ({ name: nameOf(leaderId), ...reign })) },
    backups: { configured, ...leader?.backups },
  };
}
