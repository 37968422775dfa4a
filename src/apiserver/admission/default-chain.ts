/**
 * Lists the enabled admission plugins in the order in which they run. Plugins that Kubernetes also has follow its
 * order. A plugin may mutate, validate, or both.
 */

import type { OptionalKinds } from '../../api/registry.ts';
import type { Clock } from '../../lib/clock.ts';
import type { ObjectStore } from '../../store/types.ts';
import type { HeldObjects } from '../held-objects.ts';
import { addonEscalation } from './addon-escalation.ts';
import { alwaysPullChangedImages, alwaysPullImages } from './always-pull-images.ts';
import { certificateApproval, certificateSigning, certificateSubjectRestriction } from './certificates.ts';
import { claimResize } from './claim-resize.ts';
import { claimStatusAccess } from './claim-status-access.ts';
import type { AdmissionConfig } from './config.ts';
import { defaultIngressClass, defaultStorageClass } from './default-classes.ts';
import { defaultTolerations } from './default-tolerations.ts';
import { denyServiceExternalIps } from './deny-external-ips.ts';
import { deviceAdminAccess } from './device-admin-access.ts';
import { eventRateLimit } from './event-rate-limit.ts';
import { limitRanger } from './limit-ranger.ts';
import { namespaceLifecycle } from './namespace-lifecycle.ts';
import { nodeRestriction } from './node-restriction.ts';
import { nodeTaint } from './node-taint.ts';
import { podResize } from './pod-resize.ts';
import { podSecurity } from './pod-security.ts';
import { mutatingPolicies } from './policies/mutating-policies.ts';
import { paramAccess } from './policies/param-access.ts';
import { validatingPolicies } from './policies/validating-policies.ts';
import { priority } from './priority.ts';
import { resourceQuota } from './resource-quota.ts';
import { runtimeClass } from './runtime-class.ts';
import { serviceAccount } from './service-account.ts';
import { podCertificateSigning, trustBundleAttest } from './signers.ts';
import { storageProtection } from './storage-protection.ts';
import { topologyLabels } from './topology-labels.ts';
import type { AdmissionPlugin } from './types.ts';
import { trialRecord } from './upgrade/trial-record.ts';
import { type UpgradeState, unfinishedUpgrade } from './upgrade/unfinished-upgrade.ts';
import { mutatingWebhooks, type WebhookOptions } from './webhooks/mutating.ts';
import { validatingWebhooks } from './webhooks/validating.ts';

export interface DefaultAdmissionOptions extends WebhookOptions, OptionalKinds {
  readonly store: ObjectStore;
  readonly held?: HeldObjects | undefined;
  readonly clock: Clock;
  readonly config?: AdmissionConfig | undefined;
  readonly upgrade?: UpgradeState | undefined;
  /** Additional plugins. They run after most built-in ones, but before policies, webhooks and quota. */
  readonly others: readonly AdmissionPlugin[];
}

export function defaultAdmission(options: DefaultAdmissionOptions): readonly AdmissionPlugin[] {
  const { store, others, clock, authorizer, upgrade, config = {} } = options;
  // During an upgrade, mutating policies apply only if their v1beta1 API is enabled. If it is not, a master of the
  // older release ignores the policies, and all masters must admit requests identically.
  const appliesPolicies = () => options.mutatingAdmissionPolicies === true || upgrade?.isFinished() !== false;
  return [
    namespaceLifecycle,
    limitRanger(store),
    serviceAccount(store),
    nodeRestriction(store, authorizer),
    nodeTaint,
    ...(config.alwaysPullImages ? [alwaysPullImages, alwaysPullChangedImages] : []),
    podSecurity(store, config.podSecurity),
    priority(store),
    defaultTolerations,
    ...(config.eventRateLimits?.length ? [eventRateLimit(config.eventRateLimits, clock)] : []),
    defaultStorageClass(store),
    storageProtection,
    claimResize(store),
    runtimeClass(store),
    certificateApproval(authorizer),
    certificateSigning(authorizer),
    trustBundleAttest(authorizer),
    podCertificateSigning(authorizer),
    certificateSubjectRestriction,
    defaultIngressClass(store),
    ...(config.denyServiceExternalIPs ? [denyServiceExternalIps] : []),
    topologyLabels(store, options.held),
    podResize(store),
    deviceAdminAccess(store),
    claimStatusAccess(authorizer),
    paramAccess(options),
    addonEscalation(authorizer),
    trialRecord(authorizer),
    ...others,
    mutatingPolicies(options, appliesPolicies),
    mutatingWebhooks(options),
    // Must run after every mutating plugin.
    ...(upgrade ? [unfinishedUpgrade(upgrade, options)] : []),
    validatingPolicies(options),
    validatingWebhooks(options),
    // Quota runs last, so that a request that another plugin rejects is not charged.
    resourceQuota(store, clock),
  ];
}
