/**
 * The cluster applies an Addon's objects with full rights, so only a user who has full rights may create or update an
 * Addon. The rule also covers the Addon's status, because the inventory in the status determines which objects are
 * pruned.
 */
import { forbidden } from '../errors.ts';
import type { Authorizer } from '../types.ts';
import type { AdmissionPlugin } from './types.ts';

const everything = { group: '*', version: '*', resource: '*' };

export function addonEscalation(authorizer: Authorizer): AdmissionPlugin {
  return {
    name: 'trimast:AddonEscalation',
    handles: ({ definition, operation }) =>
      definition.group === 'addons.trimast.io' && (operation === 'CREATE' || operation === 'UPDATE'),
    async validate({ user, definition, name }) {
      if ((await authorizer.authorize({ user, verb: '*', resource: everything, path: '' })).allowed) return;
      throw forbidden(
        definition,
        name,
        'writing an Addon needs cluster-admin permissions, because its objects are applied with full permissions',
      );
    },
  };
}
