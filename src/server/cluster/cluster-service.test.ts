import * as grpc from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { addClusterService, type ClusterServiceOptions } from './cluster-service.ts';

/** Calls Restart as an administrator and returns the response. */
function askToRestart(restart: () => void): Promise<unknown> {
  let handlers: grpc.UntypedServiceImplementation = {};
  const server = {
    addService: (_definition: unknown, given: grpc.UntypedServiceImplementation) => {
      handlers = given;
    },
  };
  addClusterService(server as unknown as grpc.Server, { restart } as ClusterServiceOptions);
  const call = {
    request: { onlyIfOutdated: false },
    getAuthContext: () => ({ sslPeerCertificate: { subject: { CN: 'admin', O: 'system:masters' } } }),
  };
  return new Promise((resolve, reject) => {
    const answer = (error: unknown, response: unknown) => (error ? reject(error) : resolve(response));
    (handlers.restart as grpc.handleUnaryCall<unknown, unknown>)(call as never, answer as never);
  });
}

test('a master that could not start again refuses to restart, and says why', async () => {
  await expect(askToRestart(() => undefined)).resolves.toMatchObject({ restarts: true });
  const refused = askToRestart(() => {
    throw new Error('master.json: memberId is 7');
  });
  await expect(refused).rejects.toEqual({
    code: grpc.status.FAILED_PRECONDITION,
    details: 'it would not start again: master.json: memberId is 7',
  });
});
