/**
 * The types of `trimast doctor`. Each master and agent measures its own host and its paths to other members, and the
 * command evaluates all reports together.
 */
import type { FirewallStatus } from '../network/firewall/types.ts';
import type { EncryptionStatus } from '../network/wireguard/status.ts';

export interface Finding {
  readonly check:
    | 'members'
    | 'cluster'
    | 'nodes'
    | 'addons'
    | 'store'
    | 'disk'
    | 'ports'
    | 'mtu'
    | 'clocks'
    | 'firewall'
    | 'encryption'
    | 'certificates'
    | 'backups';
  readonly severity: 'ok' | 'warning' | 'failure';
  readonly message: string;
  /** Present unless the severity is `ok`. */
  readonly remedy?: string;
}

export interface Member {
  readonly role: 'master' | 'node';
  readonly name: string;
  /** The member's address, without a port. */
  readonly address: string;
}

/** A probe target: a TLS port of another member, or the tunnel to that member. */
export interface Target {
  readonly host: string;
  readonly port: number;
  /** The far end of the VXLAN or WireGuard tunnel to `host`. If present, the tunnel is probed instead of the port. */
  readonly tunnelAddress?: string;
  /** The tunnel's UDP port. Absent for VXLAN's default port. */
  readonly tunnelPort?: number;
}

export interface PathProbe extends Target {
  /** `timeout`, `silent` (connected, but no answer), or an error code such as `ECONNREFUSED`. */
  readonly error?: string;
  readonly roundTripMs?: number;
  /**
   * The largest probed packet size that got a response. Present only when small packets arrive and large ones do not.
   */
  readonly largestPacketBytes?: number;
}

export interface DiskFacts {
  readonly directory: string;
  readonly medianSyncMs: number;
  readonly slowestSyncMs: number;
  readonly freeBytes: number;
}

export interface CertificateFacts {
  readonly file: string;
  readonly isCa: boolean;
  readonly validFrom: string;
  readonly validTo: string;
}

export interface BackupFacts {
  readonly place: string;
  readonly schedule?: string | undefined;
  readonly newestMs?: number | undefined;
  /** The due time of the first scheduled backup. */
  readonly notBefore?: string | undefined;
  /** How many backups do not count, because they are damaged or belong to another epoch. */
  readonly ignored?: number | undefined;
  /** A warning about damaged backups, or backups of another cluster or epoch, in the backup target. */
  readonly warning?: string | undefined;
}

/**
 * One member's measurements. It is sent as JSON between different versions, so any optional part may be absent, and
 * fields may be added but never removed. It must hold no secrets.
 */
export interface HostReport extends Member {
  readonly disk?: DiskFacts | undefined;
  readonly firewall?: FirewallStatus | undefined;
  readonly encryption?: EncryptionStatus | undefined;
  readonly certificates?: readonly CertificateFacts[] | undefined;
  readonly backups?: BackupFacts | undefined;
  readonly paths?: readonly PathProbe[] | undefined;
  readonly link?: { readonly name: string; readonly mtu: number } | undefined;
  /** The error message of each measurement that failed or timed out, by check. */
  readonly errors: Readonly<Partial<Record<Finding['check'], string>>>;
  /** The times of the request and the response, by the member's wall clock. */
  readonly askedAtMs: number;
  readonly answeredAtMs: number;
}

export interface TimedReport extends HostReport {
  /** The times of the request and the response, by the command's wall clock. */
  readonly sentAtMs: number;
  readonly receivedAtMs: number;
}
