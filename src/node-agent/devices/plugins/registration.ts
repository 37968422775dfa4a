/** The service on `device-plugins/kubelet.sock`, where device plugins register. */
import { basename, join } from 'node:path';
import { Registration } from '../../../gen/kubernetes/deviceplugin/v1beta1/api_pb.ts';
import { GrpcError, grpcStatus } from '../../../lib/lean-grpc/index.ts';
import type { Logger } from '../../../lib/logger.ts';
import { unary, unaryServer } from '../unary-server.ts';
import type { SocketServer } from '../unix-listener.ts';
import type { DevicePlugins } from './index.ts';

export function registrationServer(plugins: DevicePlugins, folder: string, logger: Logger): SocketServer {
  const register = unary(Registration.method.register, async ({ resourceName: resource, version, endpoint }) => {
    try {
      if (endpoint === '' || endpoint.split('/').includes('..') || basename(endpoint) === 'kubelet.sock')
        throw new Error(`the endpoint "${endpoint}" does not name a plugin's socket in the device-plugins directory`);
      await plugins.register(resource, [version], join(folder, endpoint));
      logger.info({ resource, endpoint }, 'device plugin registered');
      return {};
    } catch (error) {
      logger.warn({ err: error, resource, endpoint }, 'cannot register the device plugin');
      throw new GrpcError(grpcStatus.unknown, (error as Error).message);
    }
  });
  return unaryServer([register], logger);
}
