/**
 * Protects the record of a trial upgrade. Changing or deleting it turns new formats on, which rules out a rollback.
 * Only an administrator may write it, and nobody may delete it before the trial is being finalized.
 */
import type { ConfigMap } from '../../../api/generated/types/core-v1.ts';
import { decodeTrial, finalizeAdvice, trialObject } from '../../../api/upgrade-trial.ts';
import { forbidden } from '../../errors.ts';
import type { Authorizer } from '../../types.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../types.ts';

const everything = { group: '*', version: '*', resource: '*' };

export function trialRecord(authorizer: Authorizer): AdmissionPlugin {
  async function check({ user, operation, definition, name, oldObject }: AdmissionRequest): Promise<void> {
    if (operation === 'DELETE' && !decodeTrial(oldObject as ConfigMap).isFinalizing)
      throw forbidden(definition, name, `it keeps the upgrade on trial. To end the trial, ${finalizeAdvice}`);
    if (!(await authorizer.authorize({ user, verb: '*', resource: everything, path: '' })).allowed)
      throw forbidden(definition, name, 'writing the record of a trial upgrade needs cluster-admin permissions');
  }
  return {
    name: 'trimast:TrialRecord',
    handles: ({ definition }) => definition.group === '' && definition.resource === 'configmaps',
    treatsAlike: ({ namespace }) => namespace !== trialObject.namespace,
    validate: (request) =>
      request.name === trialObject.name && request.namespace === trialObject.namespace ? check(request) : undefined,
  };
}
