/** Turns a member's measurements of its disk and links into statements for readiness checks and operators. Pure. */
import type { RaftHealth } from './types.ts';

const slowDiskMs = 100;
const stalledDiskMs = 2_000;
const slowLinkMs = 100;
/** A connection that has been down for less than this is probably being reopened. */
const linkDownMs = 3_000;

export interface LinkState {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  /** Present while one of the connections to the peer is not open. */
  readonly down?: { readonly forMs: number; readonly reason: string } | undefined;
}

export interface Measurements {
  /** The current leader, or 0 if unknown. */
  readonly leaderId: number;
  readonly isLeader: boolean;
  /** On a leader, whether commits have stalled. On a follower, whether the leader reports stalled replication. */
  readonly isStalled: boolean;
  readonly diskMs: number;
  readonly pendingWriteMs: number;
  /** On the leader: the followers that respond to heartbeats. */
  readonly followers: readonly Follower[];
}

interface Follower {
  readonly id: number;
  readonly roundTripMs: number;
  readonly diskMs: number;
  /** Whether the follower acknowledges no entries although it is not receiving a snapshot. */
  readonly isStalled: boolean;
}

export function assessHealth(measured: Measurements, links: readonly LinkState[]): RaftHealth {
  const warnings = [diskWarning(measured), ...links.map((link) => linkWarning(link, measured.followers))];
  return {
    problem: problemOf(measured, links),
    warnings: warnings.filter((warning) => warning !== undefined),
    diskMs: measured.diskMs,
  };
}

function problemOf({ leaderId, isLeader, isStalled }: Measurements, links: readonly LinkState[]): string | undefined {
  if (isLeader) return isStalled ? 'this leader cannot commit: no quorum stores its entries' : undefined;
  const leader = links.find(({ id }) => id === leaderId);
  if (!leader) return undefined;
  if (isDown(leader)) return `writes cannot be forwarded to the leader ${leader.name} at ${leader.address}`;
  return isStalled ? `replication from the leader ${leader.name} has stalled` : undefined;
}

function isDown({ down }: LinkState): boolean {
  return down !== undefined && down.forMs >= linkDownMs;
}

function diskWarning({ diskMs, pendingWriteMs }: Measurements): string | undefined {
  if (pendingWriteMs >= Math.max(stalledDiskMs, 2 * diskMs))
    return `stalled disk: an fsync has been running for ${Math.round(pendingWriteMs / 1_000)} s. Check the disk of the data directory`;
  if (diskMs < slowDiskMs) return undefined;
  return `slow disk: an fsync takes ${diskMs} ms. Move the data directory to a faster disk`;
}

function linkWarning(link: LinkState, followers: readonly Follower[]): string | undefined {
  const peer = `${link.name} (${link.address})`;
  const follower = followers.find(({ id }) => id === link.id);
  if (follower?.isStalled && follower.diskMs < stalledDiskMs)
    return `bad link to ${peer}: heartbeats pass, but log entries do not. Check the MTU with "trimast doctor"`;
  if (isDown(link))
    return `no link to ${peer}: ${link.down?.reason}. If it is running, check firewall and MTU with "trimast doctor"`;
  if (!follower || follower.roundTripMs < slowLinkMs) return undefined;
  return `slow link to ${peer}: a round trip takes ${follower.roundTripMs} ms`;
}
