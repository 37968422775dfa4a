/** Defaults for the options that releases faf274d and 8b724f9 lacked. They keep the behavior of those releases. */
import type { Logger } from '../../lib/logger.ts';
import { type WithOptional, withDefaults } from '../../lib/with-defaults.ts';
import type { AskNode } from './addresses/ask-node.ts';
import type { AnnouncerOptions } from './announcer.ts';
import type { NetworkingOptions } from './networking.ts';
import type { PodNetworkOptions } from './pod-network.ts';

const ignore = (): void => undefined;
const logEvents = (logger: Logger) => (type: 'Normal' | 'Warning', reason: string, message: string) =>
  logger[type === 'Warning' ? 'warn' : 'info']({ reason }, message);

/** Without certificates, no node can be asked. The announcer treats that like nodes that do not respond. */
export const askNobody: AskNode = async () => undefined;

export type ReleasedAnnouncerOptions = WithOptional<
  AnnouncerOptions,
  'ask' | 'askMasters' | 'onLinkDown' | 'onEvent' | 'random'
>;

export function completeAnnouncerOptions(options: ReleasedAnnouncerOptions): AnnouncerOptions {
  const onEvent = logEvents(options.logger);
  return withDefaults(options, {
    ask: askNobody,
    askMasters: ignore,
    onLinkDown: ignore,
    onEvent,
    random: Math.random,
  });
}

export type ReleasedPodNetworkOptions = WithOptional<
  PodNetworkOptions,
  'podNetwork' | 'encryption' | 'onEvent' | 'onRanges'
>;

/** Without `encryption`, a reconciliation fails in a cluster that encrypts pod traffic, before it adds any route. */
export function completePodNetworkOptions(options: ReleasedPodNetworkOptions): PodNetworkOptions {
  const encryption: PodNetworkOptions['encryption'] = {
    device: '',
    get isOn() {
      return (options.view.encryption?.mode ?? 'none') !== 'none';
    },
    apply: () => Promise.reject(new Error('the cluster encrypts pod traffic, which needs the option "encryption"')),
    remove: async () => undefined,
  };
  return withDefaults(options, { podNetwork: true, encryption, onEvent: logEvents(options.logger), onRanges: ignore });
}

type Completed = WithOptional<NetworkingOptions, 'certificates'>;
export type ReleasedNetworkingOptions = WithOptional<
  Completed,
  'podNetwork' | 'serviceProxy' | 'networkPolicy' | 'annotate' | 'hostFirewall' | 'port'
>;

export function completeNetworkingOptions(options: ReleasedNetworkingOptions): Completed {
  return withDefaults(options, {
    podNetwork: true,
    serviceProxy: true,
    networkPolicy: true,
    annotate: () => Promise.reject(new Error('publishing a WireGuard key needs the option "annotate"')),
    hostFirewall: 'never' as NetworkingOptions['hostFirewall'],
    port: 10_250,
  });
}
