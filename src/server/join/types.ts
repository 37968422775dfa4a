/** What goes over the wire when a machine joins or leaves: JSON below `/trimast/` on the API's port. */
import type { TlsPolicy } from '../../lib/tls/server-policy.ts';
import type { MasterMember } from '../config.ts';
import type { JoinRole } from './join-token.ts';

/** GET /trimast/join. For everybody: a machine compares the authority with its token before it sends anything. */
export interface Introduction {
  readonly nowMs: number;
  /** PEM; several while an authority is replaced. */
  readonly authorities: string;
}

interface WithToken {
  readonly token: string;
}

/** POST /trimast/join/reach: whether this master reaches the machine there. */
export interface ReachRequest extends WithToken {
  readonly address: string;
  readonly ports: readonly number[];
  /** What the machine answers on each port, so that nobody else is taken for it. */
  readonly greeting: string;
}
export interface ReachAnswer {
  /** Who tried. */
  readonly from: string;
  /** By port; those that were reached are left out. */
  readonly problems: Readonly<Record<string, string>>;
  /** Of the cluster. Masters of an earlier version do not send them. */
  readonly ranges?: { readonly podCidr: string; readonly serviceCidr: string };
  /** The cluster's `network.encryption`. */
  readonly encryption?: string | undefined;
}

export interface JoiningMachine {
  readonly name: string;
  readonly address: string;
  /** Of /etc/machine-id; empty where there is none. */
  readonly machineId: string;
}

/** POST /trimast/join/worker. */
export interface WorkerRequest extends WithToken, JoiningMachine {
  /** Addresses of the other family. */
  readonly moreAddresses: readonly string[];
  readonly publicKey: string;
  /** Base64, for the purpose {@link keyPurpose}. */
  readonly proof: string;
}
export interface WorkerAnswer {
  readonly clusterId: string;
  readonly authorities: string;
  readonly certificate: string;
  /** host:port of the masters' gRPC listeners. */
  readonly masters: readonly string[];
  /** host:port of their APIs. */
  readonly apiServers: readonly string[];
  readonly clusterDomain: string;
  readonly clusterDns: readonly string[];
  /** As in the configuration of the master that answers. */
  readonly tlsPolicy?: TlsPolicy | undefined;
  readonly hardened?: boolean | undefined;
}

/** POST /trimast/join/master. */
export interface MasterRequest extends WithToken, JoiningMachine {}
export interface MasterAnswer {
  /** As the cluster expects it from now on: it takes the master in when that asks. */
  readonly member: MasterMember;
  /** Of the master's configuration: what all masters have in common. Paths of `files` are relative. */
  readonly config: Readonly<Record<string, unknown>>;
  readonly files: readonly SharedFile[];
  /** Files that the configuration names and that lie elsewhere: somebody has to copy them. */
  readonly elsewhere: readonly string[];
}
export interface SharedFile {
  /** Relative to the folder of the configuration. */
  readonly path: string;
  /** Base64. */
  readonly content: string;
}

/** POST /trimast/leave, by the node itself or an administrator; asked again until nothing is left. */
export interface LeaveRequest {
  readonly node: string;
  /** Also ends pods that nobody makes again, and those that a disruption budget protects. */
  readonly force: boolean;
}
export interface LeaveAnswer {
  /** The node is empty and deleted. */
  readonly done: boolean;
  /** `namespace/name: why it is still there`. */
  readonly pods: readonly string[];
  /** `namespace/name`: nobody would make them again. Nothing was evicted. */
  readonly unmanaged: readonly string[];
}

/** GET /trimast/tokens; POST {@link TokenOrder}; DELETE /trimast/tokens/ID. Administrators. */
export interface TokenOrder {
  readonly role: JoinRole;
  readonly lifeMs: number;
}
export interface TokenDescription {
  readonly id: string;
  readonly role: JoinRole;
  readonly createdMs: number;
  readonly endsMs: number;
}

export function keyPurpose({ name, address }: JoiningMachine): string {
  return `join as node ${name} at ${address}`;
}
