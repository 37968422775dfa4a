/**
 * Kubernetes' "DenyServiceExternalIPs": rejects new `externalIPs` in Services, because a user who can set them can
 * intercept the cluster's traffic to any address.
 */
import type { Service } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { forbidden } from '../errors.ts';
import { concerns, objectOf } from './scope.ts';
import type { AdmissionPlugin } from './types.ts';

export const denyServiceExternalIps: AdmissionPlugin = {
  name: 'DenyServiceExternalIPs',
  ...concerns(resources.services, 'CREATE', 'UPDATE'),
  treatsAlike: () => true,
  validate(request) {
    const known = new Set((request.oldObject as Service | undefined)?.spec?.externalIPs);
    if (objectOf<Service>(request).spec?.externalIPs?.some((address) => !known.has(address)))
      throw forbidden(request.definition, request.name, 'Use of external IPs is denied by admission control');
  },
};
