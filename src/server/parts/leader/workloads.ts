/**
 * The loops that make a cluster work for its users. They share one set of informers for each stretch of leadership. Those of the scheduler
 * begin while another replica still leads.
 */
import { MetricsClient } from '../../../apiserver/metrics-api/metrics-client.ts';
import { countedClient } from '../../../client/counted-client.ts';
import { InformerSet } from '../../../client/informer-set.ts';
import type { ObjectGuard } from '../../../client/object-guard.ts';
import type { LeaderContext } from '../../../client/types.ts';
import { startClouds } from '../../../cloud/index.ts';
import { headSuffices, keptParts, startControllers } from '../../../controllers/index.ts';
import { systemClock } from '../../../lib/clock.ts';
import { allPodCidrs } from '../../../network/range.ts';
import { KnownCluster } from '../../../scheduler/known-cluster.ts';
import { isWrittenByScheduler, startScheduler } from '../../../scheduler/scheduler.ts';
import { createCertificateSigner } from '../../certificate-signer.ts';
import { schedulerProfiles } from '../../check-config.ts';
import { driverCaller } from '../../driver-caller.ts';
import type { LeaderLoop } from '../../leader-loops.ts';
import { nodeBalancerSettings } from '../../node-balancer-settings.ts';
import { type Api, controllerUser } from '../api.ts';
import type { Certificates } from '../certificates.ts';
import type { GrpcPort } from '../grpc.ts';
import type { Https } from '../https.ts';
import type { MasterContext } from '../part.ts';
import { addons } from './addons.ts';
import { volumeBackups } from './volume-backups.ts';

export function workloads(
  { config, settings, logger }: MasterContext,
  { api, client, tokens, agents, findNode }: Api,
  { usage, aggregator }: Https,
  { dispatcher }: GrpcPort,
  certificates: Certificates,
  guard?: ObjectGuard,
  backupIdentity?: () => string,
): readonly LeaderLoop[] {
  const reader = countedClient(client, 'localhost');
  // The most numerous by far: every master has them for its agents.
  const known = { '/v1/pods': () => dispatcher.pods() };
  const informers = new WeakMap<AbortSignal, InformerSet>();
  const informersOf = ({ signal }: Pick<LeaderContext, 'signal'>): InformerSet => {
    const set =
      informers.get(signal) ??
      new InformerSet({
        client: reader,
        signal,
        logger,
        keep: keptParts,
        headSuffices,
        known,
        guard,
        hasBookmarksOnDemand: true,
      });
    informers.set(signal, set);
    return set;
  };

  // Read when the master starts, so that a mistake is told at once and not when it begins to lead.
  const profiles = schedulerProfiles(config.schedulerConfigFile, (message) => logger.warn(message));
  const knownClusters = new WeakMap<AbortSignal, KnownCluster>();
  const scheduler: LeaderLoop = {
    name: 'scheduler',
    // Pods wait, and what it needs to know is a small part of the cluster.
    urgent: true,
    // Any earlier it would read all pods a second time, and keep them twice.
    prepare: (signal) =>
      void dispatcher.podsListed().then(() => {
        const hasBegun = informers.has(signal);
        if (!hasBegun && !signal.aborted)
          knownClusters.set(signal, new KnownCluster({ informers: informersOf({ signal }), profiles }));
      }),
    start(context) {
      const options = { informers: informersOf(context), profiles, known: knownClusters.get(context.signal) };
      return startScheduler(context, options, logger.child({ part: 'scheduler' }));
    },
  };
  const controllers: LeaderLoop = {
    name: 'controllers',
    start(context) {
      // What was watched beforehand may lack the last leader's last writes. The scheduler has seen to its own kinds.
      if (knownClusters.has(context.signal)) informersOf(context).refresh((kind) => !isWrittenByScheduler(kind));
      return startControllers(
        context,
        {
          // Read again and again: one authority may replace another.
          get caPem() {
            return certificates.own.current.ca.toString();
          },
          network: {
            nodeCidrMaskSize: config.network.nodeCidrMaskSize,
            get podCidr() {
              return allPodCidrs(settings.current.network);
            },
            onPodCidrChange: (listener) =>
              settings.onChange(({ current }) => allPodCidrs(current.network), context.signal, listener),
            exhaustedAdvice: 'add one with "trimast config set network.additionalPodCidrs=RANGE"',
          },
          optionalKinds: config.apiServer,
          metrics: new MetricsClient({ usage, aggregator, user: controllerUser('horizontal-pod-autoscaler') }),
          callDriver: driverCaller({ agents, findNode }),
          informers: informersOf(context),
          disabled: config.disable,
          certificateSigner: config.signing && createCertificateSigner(config.signing, api.authorizer),
          issueSecretToken: ({ metadata }, account) =>
            tokens.issueForSecret({
              namespace: metadata!.namespace!,
              secret: metadata!.name!,
              account: { name: account.metadata!.name!, uid: account.metadata!.uid! },
            }),
          nodeLifecycle: { lastSeen: (nodes) => dispatcher.lastSeen(nodes), ...config.nodeLifecycle },
        },
        logger.child({ part: 'controllers' }),
      );
    },
  };
  const { cloud } = config;
  const clouds: LeaderLoop = {
    name: 'clouds',
    async start(context) {
      // With outdated pools, a new leader would give Services other addresses.
      await settings.sync();
      const wake = startClouds(context, {
        informers: informersOf(context),
        get pools() {
          return settings.current.network.loadBalancerPools;
        },
        get onNodes() {
          return nodeBalancerSettings(settings.current);
        },
        remote: cloud && { ...cloud, tls: { ...config.tls, ...(cloud.caFile && { caFile: cloud.caFile }) } },
        get podCidr() {
          return allPodCidrs(settings.current.network);
        },
        get arePoolsRouted() {
          return settings.current.network.bgp !== undefined;
        },
        cutOff: () => dispatcher.cutOff(),
        clock: systemClock,
        logger: logger.child({ part: 'cloud' }),
      });
      settings.onChange(({ current }) => current.network, context.signal, wake);
    },
  };

  const isOn = (part: string) => !config.disable?.includes(part);
  return [
    ...(isOn('scheduler') ? [scheduler] : []),
    // Single controllers may be off, too; they see to that themselves.
    controllers,
    addons(config.apiServer, informersOf, logger.child({ part: 'addons' })),
    volumeBackups({ agents, findNode }, informersOf, logger.child({ part: 'volume-backups' }), backupIdentity),
    ...(isOn('controllers') ? [clouds] : []),
  ];
}
