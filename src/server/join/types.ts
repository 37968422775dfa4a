/** The JSON messages for joining, leaving and managing join tokens, served under `/trimast/` on the API port. */
import type { TlsPolicy } from '../../lib/tls/server-policy.ts';
import type { MasterMember } from '../config.ts';
import type { JoinRole } from './join-token.ts';

/**
 * The response of `GET /trimast/join`, which is public. A host checks the CA against its token before it sends any
 * secret.
 */
export interface Introduction {
  readonly nowMs: number;
  /** The CA certificates in PEM format. There are several during a rotation. */
  readonly authorities: string;
  /**
   * With the query `token=ID`: the proof of that pre-shared token (see `preshared-token.ts`), or null if there is
   * none. Masters of earlier versions do not send it.
   */
  readonly tokenProof?: string | null;
}

interface WithToken {
  readonly token: string;
}

/** The request of `POST /trimast/join/reach`, which checks that this master can reach the host's ports. */
export interface ReachRequest extends WithToken {
  readonly address: string;
  readonly ports: readonly number[];
  /** The text that the host sends on each port, so that no other listener is mistaken for it. */
  readonly greeting: string;
  /** The host's name and external address, if the master is to check that address. */
  readonly external?: { readonly name: string; readonly address: string } | undefined;
}
export interface ReachAnswer {
  /** The host of the master that ran the check. */
  readonly from: string;
  /** The problem of each unreachable port. */
  readonly problems: Readonly<Record<string, string>>;
  /** The cluster's address ranges. Masters of earlier versions do not send them. */
  readonly ranges?: { readonly podCidr: string; readonly serviceCidr: string };
  /** The cluster's `network.encryption`. */
  readonly encryption?: string | undefined;
  /** Set if the request's external address was checked. Masters of earlier versions ignore that address. */
  readonly acceptsExternal?: true;
}

export interface JoiningMachine {
  readonly name: string;
  readonly address: string;
  /** The content of /etc/machine-id, or empty if the host has none. */
  readonly machineId: string;
}

/** The request of `POST /trimast/join/worker`. */
export interface WorkerRequest extends WithToken, JoiningMachine {
  /** The host's addresses of the other IP family. */
  readonly moreAddresses: readonly string[];
  readonly publicKey: string;
  /** The base64 proof that the host holds the private key, bound to {@link keyPurpose}. */
  readonly proof: string;
}
export interface WorkerAnswer {
  readonly clusterId: string;
  readonly authorities: string;
  readonly certificate: string;
  /** host:port of the masters' gRPC listeners. */
  readonly masters: readonly string[];
  /** host:port of the masters' API listeners. */
  readonly apiServers: readonly string[];
  readonly clusterDomain: string;
  readonly clusterDns: readonly string[];
  /** Copied from the configuration of the responding master. */
  readonly tlsPolicy?: TlsPolicy | undefined;
  readonly hardened?: boolean | undefined;
}

/** The request of `POST /trimast/join/master`. */
export interface MasterRequest extends WithToken, JoiningMachine {
  readonly externalAddress?: string | undefined;
}
export interface MasterAnswer {
  /** The new master's registered entry. The master is added to Raft only when it requests to join. */
  readonly member: MasterMember;
  /** The configuration that all masters share, plus `members`. Its paths to the entries of `files` are relative. */
  readonly config: Readonly<Record<string, unknown>>;
  readonly files: readonly SharedFile[];
  /**
   * Files that the configuration names outside its directory and that are not sent in `files`. The operator must copy
   * them.
   */
  readonly elsewhere: readonly string[];
}
export interface SharedFile {
  /** Relative to the configuration directory. */
  readonly path: string;
  /** Base64. */
  readonly content: string;
}

/**
 * The request of `POST /trimast/leave`, from the node itself or an administrator. It is repeated until the node is
 * empty.
 */
export interface LeaveRequest {
  readonly node: string;
  /**
   * Deletes pods instead of evicting them, which ignores disruption budgets, and includes pods without a controller.
   */
  readonly force: boolean;
  /**
   * Whether to keep the Node until stopped pods are cleaned up and volumes are detached. The default is `!force`. A
   * lost node is never waited for.
   */
  readonly waitsForVolumes?: boolean | undefined;
}
export interface LeaveAnswer {
  /** Whether the Node object is gone: it was emptied and deleted, or did not exist. */
  readonly done: boolean;
  /**
   * The remaining pods, each as `namespace/name: reason`. If only volumes remain, this repeats `attachments`, because
   * older CLIs do not read that field.
   */
  readonly pods: readonly string[];
  /** The volumes that are not detached yet, each as `volume name: reason`. Set only when no pod is waited for. */
  readonly attachments?: readonly string[];
  /** Set if only the cleanup of stopped pods or the detach of volumes is left. */
  readonly isCleaningUp?: boolean;
  /**
   * The pods without a controller that block the request, as `namespace/name`. If there are any, nothing was evicted.
   * Empty with `force`.
   */
  readonly unmanaged: readonly string[];
}

/** The request of `POST /trimast/tokens`. Like the other token routes, it is for administrators only. */
export interface TokenOrder {
  readonly role: JoinRole;
  readonly lifeMs: number;
}
/** The request of `POST /trimast/tokens/preshared`. It can be repeated, and does not contain the secret. */
export interface PresharedOrder {
  readonly id: string;
  readonly role: JoinRole;
  readonly secretHash: string;
  readonly endsMs: number;
  readonly proof: string;
  /** Only announces the token, so that it can be revoked before a later order makes it valid. */
  readonly isPending?: boolean | undefined;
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
