/** How masters connect to each other: mutual TLS where the organization in the certificate, not the host name, says who may speak. */
import type { PeerCertificate } from 'node:tls';
import type { Hello } from '../../gen/trimast/raft/v1/raft_pb.ts';
import type { TlsFiles } from '../../lib/grpc/service.ts';
import type { Certainty } from '../core/introduction.ts';

export type PeerTls = TlsFiles & { readonly peerOrganization: string };

/**
 * Of the messages in proto/trimast/raft/v1 and of the packs in them (entry-codec.ts). Version 1 had entries with a checksum over index
 * and term. Members of different versions refuse each other.
 */
export const protocolVersion = 2;

/** Largest stream message. A batch is flushed long before; a single entry must fit. */
export const maxStreamMessageBytes = 64 << 20;

/** A silent connection is asked for a sign of life after this time, and given up when none comes within as much again. */
export const keepaliveMs = 1_000;

/**
 * A member's address may change and need not be in its certificate: the certificate must come from our CA and name the organization.
 * Which member answers is checked in the first message of the stream.
 */
export function wrongOrganization(certificate: PeerCertificate, peerOrganization: string): Error | undefined {
  const organizations = [certificate.subject.O].flat();
  if (organizations.includes(peerOrganization)) return undefined;
  return new Error(`the peer's certificate has organization "${organizations}", not "${peerOrganization}"`);
}

/** What a member says of itself at the beginning of every stream. */
export interface Self {
  readonly clusterId: string;
  readonly memberId: number;
  readonly name: string;
  readonly address: string;
  /** Log index of the newest configuration that is known to be committed here. */
  configurationIndex: number;
  /** See src/lib/cluster-protocol/lifeline.ts; 0: there is none. */
  readonly lifelinePort: number;
  /** Marks its data folder; see {@link RaftNodeOptions.disk}. */
  readonly disk?: string;
  /** By its own configuration it is at another address. */
  displaced?: boolean;
  /** What it is certain of now. */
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
