/** The CSI drivers that have registered in `plugins_registry`. */
import type { PluginInfo } from '../../../gen/kubernetes/pluginregistration/v1/api_pb.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Logger } from '../../../lib/logger.ts';
import { devicePluginTypes, PluginWatcher } from '../../plugin-watcher.ts';
import type { KubeletFolder } from '../kubelet-folder.ts';
import { type Driver, greetDriver } from './driver.ts';

export interface RegistrationsOptions {
  readonly folder: KubeletFolder;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when the drivers change. */
  readonly onChange: () => void;
}

export class Registrations extends PluginWatcher<Driver> {
  constructor({ folder, ...options }: RegistrationsOptions) {
    super({
      ...options,
      folder: folder.registrations,
      // Also handles plugins of unknown types, in order to refuse them.
      handles: (type) => !devicePluginTypes.includes(type),
      async connect(info, endpoint) {
        const problem = problemOf(info);
        if (problem !== undefined) throw new Error(problem);
        return greetDriver(info.name, endpoint, folder);
      },
    });
  }

  /** Returns one driver per name. If two sockets have the same driver, the newer one wins. */
  drivers(): Driver[] {
    return [...new Map(this.plugins().map((driver) => [driver.name, driver])).values()];
  }
}

function problemOf({ type, name, supportedVersions }: PluginInfo): string | undefined {
  if (type !== 'CSIPlugin') return `this node does not support plugins of type "${type}"`;
  if (name === '') return 'the driver has no name';
  if (supportedVersions.some((version) => /^v?1\./.test(version))) return undefined;
  return `this node needs CSI version 1.x, but driver "${name}" supports: ${supportedVersions.join(', ') || 'none'}`;
}
