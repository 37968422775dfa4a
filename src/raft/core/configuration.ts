/**
 * The cluster configuration: its initial value, its encoding and queries on it.
 *
 * Encoding, version 1: UTF-8 JSON
 * `{"version":1,"members":[{"id","name","address","disk"?,"promote"?,"replaces"?}],"incoming":[id],"outgoing":[id],
 * "learners":[id]}`. It is the command of a `configuration` entry and part of every snapshot's metadata. A reader
 * ignores unknown fields and rejects an unknown version.
 */
import { assert } from '../../lib/assert.ts';
import type { Configuration, Member, Peer } from './types.ts';

const formatVersion = 1;
const utf8 = new TextDecoder();
/** The maximum number of members, counting both voters and learners. */
export const maxMembers = 15;

/** The configuration of a joining member that has not received one yet. */
export const emptyConfiguration: Configuration = { members: [], incoming: [], outgoing: [], learners: [] };

/** Returns a configuration in which all members are voters. */
export function initialConfiguration(members: readonly Peer[]): Configuration {
  const sorted = members.map((member): Member => peerOf(member)).sort((one, other) => one.id - other.id);
  return { members: sorted, incoming: sorted.map(({ id }) => id), outgoing: [], learners: [] };
}

/** Returns the peer without the fields that only control its promotion. */
export function peerOf({ id, name, address, disk }: Peer): Peer {
  return { id, name, address, ...(disk !== undefined && { disk }) };
}

export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.length > 0;
}

export function memberOf(configuration: Configuration, id: number): Member | undefined {
  return configuration.members.find((member) => member.id === id);
}

export function encodeConfiguration(configuration: Configuration): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ version: formatVersion, ...configuration }));
}

/** @throws Error if the bytes are malformed, inconsistent or of an unknown version. */
export function decodeConfiguration(bytes: Uint8Array): Configuration {
  const { version, members, incoming, outgoing, learners } = JSON.parse(utf8.decode(bytes)) as {
    version: number;
  } & Configuration;
  if (version !== formatVersion)
    throw new Error(
      `a Raft configuration has format version ${version}, but this version of Trimast reads only version ${formatVersion}`,
    );
  const configuration: Configuration = { members, incoming, outgoing, learners };
  assertConsistent(configuration);
  return configuration;
}

export function assertConsistent({ members, incoming, outgoing, learners }: Configuration): void {
  const named = new Set([...incoming, ...outgoing, ...learners]);
  const described = new Set(members.map(({ id }) => id));
  const consistent =
    described.size === members.length &&
    named.size === described.size &&
    members.every(({ id }) => named.has(id)) &&
    learners.every((id) => !incoming.includes(id) && !outgoing.includes(id));
  assert(consistent, 'the Raft configuration is inconsistent', { members, incoming, outgoing, learners });
}
