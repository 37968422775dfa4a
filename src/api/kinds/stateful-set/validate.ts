/** Validation of StatefulSets. */
import type { FieldError } from '../../definition.ts';
import type { StatefulSet, StatefulSetSpec } from '../../generated/types/apps-v1.ts';
import type { PodTemplateSpec } from '../../generated/types/core-v1.ts';
import { fieldInvalid, fieldRequired } from '../../meta/field-error.ts';
import { isZeroShare } from '../../meta/int-or-string.ts';
import { dns1123Label } from '../../meta/names.ts';
import { countOrPercent, each, immutable, matches, notMoreThanAll, notNegative, oneOf } from '../checks.ts';
import { validateClaimSpec } from '../persistent-volume-claim/validate.ts';
import { validateSelector, validateTemplate } from '../workload/validate-template.ts';

const retention = ['Retain', 'Delete'];

export function validateStatefulSet({ spec }: StatefulSet): FieldError[] {
  if (!spec) return [fieldRequired('spec.selector'), fieldRequired('spec.template')];
  const { podManagementPolicy, persistentVolumeClaimRetentionPolicy: keeps } = spec;
  const errors: FieldError[] = [];
  if (podManagementPolicy !== 'OrderedReady' && podManagementPolicy !== 'Parallel') {
    const detail = "must be 'OrderedReady' or 'Parallel'";
    errors.push(fieldInvalid('spec.podManagementPolicy', podManagementPolicy, detail));
  }
  return [
    ...errors,
    ...validateUpdateStrategy(spec),
    ...oneOf('spec.persistentVolumeClaimRetentionPolicy.whenDeleted', keeps?.whenDeleted, retention),
    ...oneOf('spec.persistentVolumeClaimRetentionPolicy.whenScaled', keeps?.whenScaled, retention),
    ...notNegative('spec.replicas', spec.replicas),
    ...notNegative('spec.minReadySeconds', spec.minReadySeconds),
    ...notNegative('spec.ordinals.start', spec.ordinals?.start),
    ...validateSelector(spec.selector, 'statefulset'),
    ...validateTemplate(templateWithClaims(spec), spec.selector, 'StatefulSet'),
  ];
}

/** Checked only on create, because these fields are immutable and an existing object could not be fixed. */
export function validateNewStatefulSet({ spec }: StatefulSet): FieldError[] {
  return [
    ...matches('spec.serviceName', spec?.serviceName, dns1123Label),
    ...each('spec.volumeClaimTemplates', spec?.volumeClaimTemplates, (claim, field) =>
      validateClaimSpec(claim.spec, `${field}.spec`),
    ),
  ];
}

/**
 * Returns the template as pods will use it: with a volume for each claim, and without the hostname and subdomain, which
 * the controller sets.
 */
function templateWithClaims({ template, volumeClaimTemplates }: StatefulSetSpec): PodTemplateSpec | undefined {
  if (!template?.spec) return template;
  const claims = (volumeClaimTemplates ?? []).map(({ metadata }) => metadata?.name ?? '');
  const added = claims.map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  const own = (template.spec.volumes ?? []).filter(({ name }) => !claims.includes(name));
  const { hostname: _, subdomain: __, ...spec } = template.spec;
  return { ...template, spec: { ...spec, volumes: [...added, ...own] } };
}

function validateUpdateStrategy({ updateStrategy }: StatefulSetSpec): FieldError[] {
  const field = 'spec.updateStrategy';
  const { type, rollingUpdate } = updateStrategy ?? {};
  if (type === 'OnDelete') {
    if (!rollingUpdate) return [];
    return [fieldInvalid(`${field}.rollingUpdate`, rollingUpdate, "only allowed for updateStrategy 'RollingUpdate'")];
  }
  if (type !== 'RollingUpdate') {
    return [fieldInvalid(field, updateStrategy, "must be 'RollingUpdate' or 'OnDelete'")];
  }
  if (!rollingUpdate) return [];
  const { partition, maxUnavailable } = rollingUpdate;
  const here = `${field}.rollingUpdate.maxUnavailable`;
  return [
    ...notNegative(`${field}.rollingUpdate.partition`, partition),
    ...countOrPercent(here, maxUnavailable),
    ...(maxUnavailable !== undefined && isZeroShare(maxUnavailable)
      ? [fieldInvalid(here, maxUnavailable, 'cannot be 0')]
      : []),
    ...notMoreThanAll(here, maxUnavailable),
  ];
}

export function validateStatefulSetUpdate({ spec }: StatefulSet, old: StatefulSet): FieldError[] {
  const fixed = ['selector', 'volumeClaimTemplates', 'serviceName', 'podManagementPolicy'] as const;
  return fixed.flatMap((name) => immutable(`spec.${name}`, spec?.[name], old.spec?.[name]));
}
