/** Masters connect with mutual TLS, and are authorized by the certificate's organization, not by host name. */
import type { PeerCertificate } from 'node:tls';
import type { Hello } from '../../gen/trimast/raft/v1/raft_pb.ts';
import type { TlsFiles } from '../../lib/grpc/service.ts';
import type { Certainty } from '../core/introduction.ts';

export type PeerTls = TlsFiles & { readonly peerOrganization: string };

/**
 * The version of the messages in proto/trimast/raft/v1 and of their packs (entry-codec.ts). In version 1, an entry's
 * checksum covered its index and term. Members with different versions refuse each other.
 */
export const protocolVersion = 2;

/** The maximum size of a stream message. Batches are much smaller, but any single entry must fit. */
export const maxStreamMessageBytes = 64 << 20;

/** An idle connection is pinged after this time, and closed if no response arrives within the same time again. */
export const keepaliveMs = 1_000;

/**
 * Checks that a certificate, already verified against the cluster CA, names the organization. A member's address may
 * change and need not be in its certificate. The member's identity is checked in the stream's first message.
 */
export function wrongOrganization(certificate: PeerCertificate, peerOrganization: string): Error | undefined {
  const organizations = [certificate.subject.O].flat();
  if (organizations.includes(peerOrganization)) return undefined;
  return new Error(`the peer's certificate has organization "${organizations}", not "${peerOrganization}"`);
}

/** The identity and state that a member reports in the Hello at the start of every stream. */
export interface Self {
  readonly clusterId: string;
  readonly memberId: number;
  readonly name: string;
  readonly address: string;
  /** Log index of the newest configuration that is known to be committed here. */
  configurationIndex: number;
  /**
   * The port of the idle connection through which peers detect this process's exit
   * (src/lib/cluster-protocol/lifeline.ts); 0 if there is none.
   */
  readonly lifelinePort: number;
  /** The ID of the data directory; see {@link RaftNodeOptions.disk}. */
  readonly disk?: string;
  /** Whether this member's actual address differs from the one in its own configuration. */
  displaced?: boolean;
  /** Returns the latest leader term and committed entry that this member knows (core/introduction.ts). */
  readonly certainty?: (() => Certainty) | undefined;
}

export function helloTo(self: Self, to: number) {
  const { leaderTerm = 0, index = 0, logTerm = 0 } = self.certainty?.() ?? {};
  return {
    clusterId: self.clusterId,
    from: BigInt(self.memberId),
    to: BigInt(to),
    protocolVersion,
    name: self.name,
    address: self.address,
    configurationIndex: BigInt(self.configurationIndex),
    lifelinePort: self.lifelinePort,
    disk: self.disk ?? '',
    displaced: self.displaced ?? false,
    leaderTerm: BigInt(leaderTerm),
    committedIndex: BigInt(index),
    committedTerm: BigInt(logTerm),
  };
}

export function certaintyOf({ leaderTerm, committedIndex, committedTerm }: Hello): Certainty {
  return { leaderTerm: Number(leaderTerm), index: Number(committedIndex), logTerm: Number(committedTerm) };
}
