/** Computes the `wg set DEVICE` arguments that turn a device's state into the desired one. Pure. */
import { wireguardPort } from './names.ts';
import type { Peer } from './peers.ts';

/** Keeps a command with typical peers far below the kernel's limit on arguments. */
const maxPeersPerCommand = 200;

export interface DeviceState {
  readonly publicKey: string;
  readonly port: number;
  readonly peers: readonly Peer[];
}

export interface WantedDevice {
  readonly publicKey: string;
  readonly keyFile: string;
  readonly peers: readonly Peer[];
}

/** Reads `wg show DEVICE dump`, without the private key in it. */
export function parseDump(text: string): DeviceState {
  const [[, publicKey = '', port] = [], ...rows] = text
    .trim()
    .split('\n')
    .map((line) => line.split('\t'));
  const peers = rows.map(([key = '', , endpoint = '', allowed = '']) => ({
    publicKey: key,
    endpoint,
    allowedIps: allowed === '(none)' ? [] : allowed.split(',').sort(),
  }));
  return { publicKey, port: Number(port), peers };
}

/**
 * Returns the arguments of each `wg set` command. An unchanged peer keeps its session, because it is not touched unless
 * this node's key changed.
 */
export function deviceCommands(present: DeviceState, wanted: WantedDevice): string[][] {
  const isNewKey = present.publicKey !== wanted.publicKey;
  const known = new Map(present.peers.map((peer) => [peer.publicKey, peer]));
  const wantedKeys = new Set(wanted.peers.map(({ publicKey }) => publicKey));
  const removed = present.peers.filter(({ publicKey }) => !wantedKeys.has(publicKey));
  const changed = wanted.peers.filter((peer) => describe(peer) !== describe(known.get(peer.publicKey)));
  // The peers to start a handshake with, by briefly turning a keepalive on. After a key change both sides do that, and
  // the later attempt succeeds. Otherwise a peer could wait 5 to 15 seconds before it tries again.
  const greeted = wanted.peers.filter(({ publicKey }) => isNewKey || !known.has(publicKey));
  return [
    ...(present.port === wireguardPort ? [] : [['listen-port', String(wireguardPort)]]),
    ...(isNewKey ? [['private-key', wanted.keyFile]] : []),
    ...forPeers(removed, () => ['remove']),
    ...forPeers(changed, ({ endpoint, allowedIps }) => ['endpoint', endpoint, 'allowed-ips', allowedIps.join(',')]),
    ...forPeers(greeted, () => ['persistent-keepalive', '25']),
    ...forPeers(greeted, () => ['persistent-keepalive', 'off']),
  ];
}

function describe(peer: Peer | undefined): string | undefined {
  return peer && `${peer.endpoint} ${peer.allowedIps.join()}`;
}

function forPeers(peers: readonly Peer[], settings: (peer: Peer) => string[]): string[][] {
  const commands: string[][] = [];
  for (let start = 0; start < peers.length; start += maxPeersPerCommand)
    commands.push(
      peers.slice(start, start + maxPeersPerCommand).flatMap((peer) => ['peer', peer.publicKey, ...settings(peer)]),
    );
  return commands;
}
