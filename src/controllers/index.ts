/** Starts the controllers that run on the leader. */
import { createKindRegistry, type OptionalKinds } from '../api/registry.ts';
import type { GroupVersionResource } from '../api/types.ts';
import { snapshotResources } from '../api/volume-snapshots/types.ts';
import { EventRecorder } from '../client/events.ts';
import { InformerSet } from '../client/informer-set.ts';
import type { LeaderContext } from '../client/types.ts';
import { Slices } from '../lib/async/time-slices.ts';
import { type Clock, systemClock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { tokenCleanerController } from './bootstrap-tokens/cleaner.ts';
import { bootstrapSignerController } from './bootstrap-tokens/signer.ts';
import { type CertificateSigner, certificatesController } from './certificates/controller.ts';
import { clusterRoleAggregationController } from './cluster-role-aggregation/controller.ts';
import { cronJobController } from './cron-job/controller.ts';
import { customResourceDefinitionController } from './custom-resource-definitions/controller.ts';
import { daemonSetController } from './daemon-set/controller.ts';
import { deploymentController } from './deployment/controller.ts';
import { deviceTaintEvictionController } from './device-taint-eviction/controller.ts';
import { disruptionController } from './disruption/controller.ts';
import { endpointsController } from './endpoints/controller.ts';
import { endpointSliceMirroringController } from './endpoints/mirror-controller.ts';
import { eventTtlController } from './event-ttl/controller.ts';
import { GarbageCollector } from './garbage-collector/controller.ts';
import { HorizontalPodAutoscalerController } from './horizontal-pod-autoscaler/controller.ts';
import type { MetricsApi } from './horizontal-pod-autoscaler/metrics-api.ts';
import { jobController } from './job/controller.ts';
import { namespaceController } from './namespace/controller.ts';
import { type NodeIpamOptions, nodeIpamController } from './node-ipam/controller.ts';
import { type NodeLifecycleOptions, nodeLifecycleController } from './node-lifecycle/controller.ts';
import { podCertificateCleanerController, podCertificateRequests } from './pod-certificate-cleaner/controller.ts';
import { podGcController } from './pod-gc/controller.ts';
import { policyStatusController } from './policy-status/controller.ts';
import { replicaSetController } from './replicaset/controller.ts';
import { replicaSetKind, replicationControllerKind } from './replicaset/kinds.ts';
import { claimTemplateController, resourceClaimController } from './resource-claim/controller.ts';
import { resourceQuotaController } from './resource-quota/controller.ts';
import type { ControllerContext } from './runtime/context.ts';
import type { Runnable } from './runtime/control-loop.ts';
import { serviceAccountController } from './service-account/controller.ts';
import { serviceCidrController } from './service-cidr/controller.ts';
import { clusterTrustBundles, servingTrustBundleController } from './serving-trust-bundle/controller.ts';
import { builtInResources } from './shared/built-in-resources.ts';
import { CustomResources } from './shared/custom-resources.ts';
import type { DeletableResource } from './shared/deletable-resource.ts';
import { resourceOfKind } from './shared/resource-of-kind.ts';
import { statefulSetController } from './stateful-set/controller.ts';
import { storageProtectionController } from './storage-protection/controller.ts';
import { unusedClaimsController } from './storage-protection/unused-claims.ts';
import { storageVersionMigrationController, storageVersionMigrations } from './storage-version-migration/controller.ts';
import { type IssueSecretToken, tokenSecretsController } from './token-secrets/controller.ts';
import { volumeCapacityController } from './volume-capacity/controller.ts';
import { attachedVolumesController } from './volumes/attachment/attached-volumes.ts';
import { volumeAttacherController } from './volumes/attachment/attacher.ts';
import { volumeAttachmentController } from './volumes/attachment/controller.ts';
import { volumeBinderController } from './volumes/binder/controller.ts';
import type { CallDriver } from './volumes/drivers/call-driver.ts';
import { ephemeralVolumeController } from './volumes/ephemeral/controller.ts';
import { volumeExpanderController } from './volumes/expander/controller.ts';
import { volumeInventoryController } from './volumes/inventory/controller.ts';
import { volumeModifierController } from './volumes/modifier/controller.ts';
import { volumeProvisionerController } from './volumes/provisioner/controller.ts';
import { volumeResizerController } from './volumes/resizer/controller.ts';
import { volumeSnapshotController } from './volumes/snapshots/controller.ts';
import { snapshotterController } from './volumes/snapshots/snapshotter.ts';
import { whileServed } from './volumes/snapshots/while-served.ts';
import { volumeTakeoverController } from './volumes/takeover/controller.ts';

export { headSuffices, keptParts } from './shared/kept-parts.ts';
export type { CallDriver, DeletableResource, MetricsApi, NodeIpamOptions, NodeLifecycleOptions };

export interface ControllerOptions {
  readonly nodeLifecycle: NodeLifecycleOptions;
  /** The address ranges from which nodes get their pod CIDRs. */
  readonly network: NodeIpamOptions;
  /**
   * The PEM CA bundle that API clients trust, published in every namespace. It may change, so it is re-read on each
   * use.
   */
  readonly caPem: string;
  /** If absent, CertificateSigningRequests are neither approved automatically nor signed. */
  readonly certificateSigner?: CertificateSigner | undefined;
  /**
   * Issues the tokens for Secrets of type `kubernetes.io/service-account-token`. If absent, those Secrets get no token.
   */
  readonly issueSecretToken?: IssueSecretToken | undefined;
  /** The metrics source for autoscalers. If absent, they report that metrics are unavailable. */
  readonly metrics?: MetricsApi | undefined;
  /** Informers shared with other loops of the same leader term. If absent, a new set is created. */
  readonly informers?: InformerSet | undefined;
  /** The optional built-in kinds that are enabled. */
  readonly optionalKinds?: OptionalKinds | undefined;
  /**
   * The resources that support list, watch and delete, for controllers such as the garbage collector. Custom resources
   * are discovered separately. Defaults to the built-in kinds.
   */
  readonly deletableResources?: readonly DeletableResource[] | undefined;
  readonly clock?: Clock | undefined;
  /** Calls CSI drivers. If absent, the drivers' sidecars must make those calls. */
  readonly callDriver?: CallDriver | undefined;
  /**
   * Names of controllers to skip because another component does their work. `controllers` stands for all that
   * kube-controller-manager includes.
   */
  readonly disabled?: readonly string[] | undefined;
}

/**
 * Resources that are not cached. Events are numerous, normally have no owners, and expire an hour after their last
 * occurrence.
 */
const unwatched = new Set(['events']);

const isNamespaced = ({ namespaced }: DeletableResource) => namespaced;

const noMetrics: MetricsApi = {
  podMetrics: () => Promise.reject(new Error('this server has no metrics source')),
  get: () => Promise.reject(new Error('this server has no metrics source')),
};

interface Environment {
  readonly options: ControllerOptions;
  /** The served resources that support list, watch and delete, except custom resources. */
  readonly served: readonly DeletableResource[];
  /** The namespaced resources among `served`. */
  readonly contents: readonly DeletableResource[];
  /** The resources among `served` that are cached: all except `unwatched`. */
  readonly watched: readonly DeletableResource[];
  readonly custom: CustomResources;
}

/**
 * The account as which each controller makes its requests, where it differs from `NAME-controller`. The accounts are
 * those of a stock Kubernetes cluster.
 */
const accounts: Readonly<Record<string, string>> = {
  'node-ipam': 'node-controller',
  'node-lifecycle': 'node-controller',
  replicationcontroller: 'replication-controller',
  'garbage-collector': 'generic-garbage-collector',
  'pod-gc': 'pod-garbage-collector',
  'service-cidr': 'service-cidrs-controller',
  endpoints: 'endpointslice-controller',
  'endpointslice-mirroring': 'endpointslicemirroring-controller',
  certificates: 'certificate-controller',
  'cluster-role-aggregation': 'clusterrole-aggregation-controller',
  'pod-certificate-cleaner': 'podcertificaterequestcleaner',
  'serving-trust-bundle': 'kube-apiserver-serving-clustertrustbundle-publisher',
  'storage-version-migration': 'storage-version-migrator-controller',
  'token-secrets': 'tokens-controller',
  'bootstrap-signer': 'bootstrap-signer',
  'token-cleaner': 'token-cleaner',
  'horizontal-pod-autoscaler': 'horizontal-pod-autoscaler',
  'resource-quota': 'resourcequota-controller',
  'policy-status': 'validatingadmissionpolicy-status-controller',
  'storage-protection': 'pvc-protection-controller',
  'volume-binder': 'persistent-volume-binder',
  'volume-expander': 'expand-controller',
  'volume-attachment': 'attachdetach-controller',
  'volume-attacher': 'attachdetach-controller',
  'volume-takeover': 'attachdetach-controller',
};

const controllers: Record<string, (context: ControllerContext, env: Environment) => Runnable> = {
  'service-account': (its, { options }) => serviceAccountController(its, options),
  'node-ipam': (its, { options }) => nodeIpamController(its, options.network),
  'node-lifecycle': (its, { options }) => nodeLifecycleController(its, options.nodeLifecycle),
  deployment: (its) => deploymentController(its),
  replicaset: (its) => replicaSetController(its, replicaSetKind),
  replicationcontroller: (its) => replicaSetController(its, replicationControllerKind),
  'daemon-set': (its) => daemonSetController(its),
  statefulset: (its) => statefulSetController(its),
  job: (its) => jobController(its),
  cronjob: (its) => cronJobController(its),
  disruption: (its, { custom }) => disruptionController(its, custom),
  'horizontal-pod-autoscaler': (its, { options, contents, custom }) =>
    new HorizontalPodAutoscalerController(its, {
      metrics: options.metrics ?? noMetrics,
      synced: custom.synced,
      resourceOf: (apiVersion, kind) => resourceOfKind([...contents, ...custom.list()], apiVersion, kind),
    }),
  namespace: (its, { contents, watched, custom }) =>
    namespaceController(its, { contents, watched: watched.filter(isNamespaced), custom }),
  'garbage-collector': (its, { watched, custom }) => new GarbageCollector(its, watched, custom),
  'custom-resource-definitions': (its) => customResourceDefinitionController(its),
  'pod-gc': (its) => podGcController(its),
  'service-cidr': (its) => serviceCidrController(its),
  endpoints: (its) => endpointsController(its),
  'endpointslice-mirroring': (its) => endpointSliceMirroringController(its),
  'cluster-role-aggregation': (its) => clusterRoleAggregationController(its),
  certificates: (its, { options }) => certificatesController(its, options.certificateSigner),
  'pod-certificate-cleaner': (its, env) =>
    ifServed(env, podCertificateRequests, () => podCertificateCleanerController(its)),
  'serving-trust-bundle': (its, env) =>
    ifServed(env, clusterTrustBundles, () => servingTrustBundleController(its, env.options)),
  'storage-version-migration': (its, env) =>
    ifServed(env, storageVersionMigrations, () => storageVersionMigrationController(its, env.served)),
  'token-secrets': (its, { options }) =>
    tokenSecretsController(its, {
      get caPem() {
        return options.caPem;
      },
      issueToken: options.issueSecretToken,
    }),
  'bootstrap-signer': (its) => bootstrapSignerController(its),
  'token-cleaner': (its) => tokenCleanerController(its),
  'resource-quota': (its, { watched }) => resourceQuotaController(its, watched),
  'policy-status': (its) => policyStatusController(its),
  'storage-protection': (its) => together(storageProtectionController(its), unusedClaimsController(its)),
  'volume-binder': (its) => volumeBinderController(its),
  'volume-expander': (its) => volumeExpanderController(its),
  'ephemeral-volume': (its) => ephemeralVolumeController(its),
  'resource-claim': (its) => together(claimTemplateController(its), resourceClaimController(its)),
  'device-taint-eviction': (its) => deviceTaintEvictionController(its),
  'volume-attachment': (its) => together(volumeAttachmentController(its), attachedVolumesController(its)),
  'volume-takeover': (its) => volumeTakeoverController(its),
  'volume-attacher': (its, { options }) => withDrivers(options, (call) => volumeAttacherController(its, call)),
  'volume-resizer': (its, { options }) =>
    withDrivers(options, (call) => together(volumeResizerController(its, call), volumeModifierController(its, call))),
  'volume-provisioner': (its, { options }) =>
    withDrivers(options, (call) =>
      together(volumeProvisionerController(its, call), volumeInventoryController(its, call)),
    ),
  'volume-snapshots': (its, { options, custom }) =>
    withDrivers(options, (call) =>
      whileServed(its, custom, Object.values(snapshotResources), (served) => volumeSnapshotController(served, call)),
    ),
  'volume-snapshotter': (its, { options, custom }) =>
    withDrivers(options, (call) =>
      whileServed(its, custom, Object.values(snapshotResources), (served) => snapshotterController(served, call)),
    ),
  'volume-capacity': (its, { options }) => withDrivers(options, (call) => volumeCapacityController(its, call)),
  'event-ttl': (its) => eventTtlController(its),
};

function together(...parts: readonly Runnable[]): Runnable {
  return { run: async () => void (await Promise.all(parts.map((part) => part.run()))) };
}

/**
 * Creates the controller only if the resource `needed` is served. An older API server, for example, lacks the newer
 * kinds.
 */
function ifServed({ served }: Environment, needed: GroupVersionResource, create: () => Runnable): Runnable {
  const isServed = served.some(
    ({ group, version, resource }) =>
      group === needed.group && version === needed.version && resource === needed.resource,
  );
  return isServed ? create() : { run: async () => undefined };
}

function withDrivers({ callDriver }: ControllerOptions, create: (call: CallDriver) => Runnable): Runnable {
  return callDriver ? create(callDriver) : { run: async () => undefined };
}

export const controllerNames: readonly string[] = Object.keys(controllers);

/**
 * Controllers whose work is not part of kube-controller-manager. A stock cluster does most of it in the API server or
 * in CSI sidecars.
 */
const ofOthers = new Set([
  'event-ttl',
  'custom-resource-definitions',
  'volume-attacher',
  'volume-takeover',
  'volume-resizer',
  'volume-provisioner',
  'volume-snapshots',
  'volume-snapshotter',
  'volume-capacity',
]);

/**
 * Starts the controllers that are not disabled, yielding to the event loop in between. They run until `context.signal`
 * aborts.
 */
export async function startControllers(
  context: LeaderContext,
  options: ControllerOptions,
  logger: Logger,
): Promise<void> {
  const { client, signal, isBusy } = context;
  const clock = options.clock ?? systemClock;
  const informers = options.informers ?? new InformerSet({ client, signal, logger, clock });
  const deletable =
    options.deletableResources ?? builtInResources(createKindRegistry(options.optionalKinds).definitions);
  const of = (name: string): ControllerContext => {
    const clientOf = (account: string) => context.clientOf?.(account) ?? client;
    const its = clientOf(accounts[name] ?? `${name}-controller`);
    return {
      name,
      client: its,
      clientOf,
      informers,
      signal,
      clock,
      logger: logger.child({ controller: name }),
      recorderFor: (component) => new EventRecorder({ client: its, component, logger, clock, isBusy }),
    };
  };
  const watched = deletable.filter(({ resource }) => !unwatched.has(resource));
  const env: Environment = {
    options,
    served: deletable,
    contents: deletable.filter(isNamespaced),
    watched,
    custom: new CustomResources({ informers }),
  };
  const disabled = new Set(options.disabled);
  const slices = new Slices();
  for (const [name, create] of Object.entries(controllers)) {
    if (disabled.has(name) || (disabled.has('controllers') && !ofOthers.has(name))) continue;
    if (slices.due) await slices.next();
    if (signal.aborted) return;
    const its = of(name);
    create(its, env)
      .run()
      .catch((error: unknown) => {
        if (!signal.aborted) its.logger.error({ err: error }, 'controller exited unexpectedly: this is a bug');
      });
  }
}
