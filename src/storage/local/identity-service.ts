import {
  type Identity,
  PluginCapability_Service_Type as Service,
  PluginCapability_VolumeExpansion_Type as VolumeExpansion,
} from '../../gen/csi/v1/csi_pb.ts';
import { programVersion } from '../../lib/process/program.ts';
import type { UnaryMethods } from './serve-unary.ts';

export const driverName = 'local.trimast.io';

export const identityService: UnaryMethods<typeof Identity> = {
  getPluginInfo: () => ({ name: driverName, vendorVersion: programVersion }),
  getPluginCapabilities: () => ({
    capabilities: [
      { type: { case: 'service', value: { type: Service.CONTROLLER_SERVICE } } },
      { type: { case: 'service', value: { type: Service.VOLUME_ACCESSIBILITY_CONSTRAINTS } } },
      { type: { case: 'volumeExpansion', value: { type: VolumeExpansion.ONLINE } } },
    ],
  }),
  probe: () => ({ ready: true }),
};
