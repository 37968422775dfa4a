/** The settings of pod traffic encryption, and its constants, such as the port, annotations and device name. Pure. */
import { createHash } from 'node:crypto';
import { allPodCidrs } from '../range.ts';

export const encryptionModes = ['wireguard', 'none'] as const;
export type EncryptionMode = (typeof encryptionModes)[number];

/** The settings that the masters send to every agent. */
export interface EncryptionSettings {
  /** An {@link EncryptionMode}. A value that this version does not know counts as `wireguard`. */
  readonly mode: string;
  /** The cluster's pod and Service ranges. */
  readonly clusterRanges: string[];
}

/** The UDP port of every node's device. It differs from WireGuard's usual port, which the host's own VPN may use. */
export const wireguardPort = 51_884;
/** The size of the IPv6, UDP and WireGuard headers. */
export const wireguardOverheadBytes = 80;
export const devicePrefix = 'trimast-wg';

/**
 * The Node annotation that holds the node's public key. The NodeRestriction admission rules keep other nodes from
 * changing it.
 */
export const publicKeyAnnotation = 'network.trimast.io/wireguard-public-key';
/** A Node annotation, with any value, that requests a key rotation. The node removes it. */
export const rotateAnnotation = 'network.trimast.io/rotate-wireguard-key';

/** The routing table for the other nodes' own addresses. Only pod and Service traffic uses it. */
export const routeTable = 51_884;
/** The packet mark bit of Service traffic that goes to another node's own address. */
export const serviceMark = '0x1000';

/**
 * Derives the device name from a hash of the data directory. The names must differ because `wireguard-go` names its
 * control socket after the device, and the nodes of a local cluster share the socket directory.
 */
export function deviceName(dataDir: string): string {
  return devicePrefix + createHash('sha256').update(dataDir).digest('hex').slice(0, 5);
}

export function encryptionSettings(network: {
  readonly encryption?: EncryptionMode;
  readonly podCidr: string;
  readonly additionalPodCidrs?: readonly string[];
  readonly serviceCidr: string;
}): EncryptionSettings | undefined {
  const { encryption: mode, serviceCidr } = network;
  return (
    mode && { mode, clusterRanges: `${allPodCidrs(network)},${serviceCidr}`.split(',').map((range) => range.trim()) }
  );
}
