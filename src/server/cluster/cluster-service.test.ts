import * as grpc from '@grpc/grpc-js';
import { expect, test, vi } from 'vitest';
import { programState } from '../../lib/process/program.ts';
import { levels } from '../cluster-version/levels.ts';
import { addClusterService, type ClusterServiceOptions } from './cluster-service.ts';

vi.mock('../../lib/process/program.ts', { spy: true });

/** Calls Restart as an administrator and returns the response. */
function askToRestart(restart: () => void, level = 0): Promise<unknown> {
  let handlers: grpc.UntypedServiceImplementation = {};
  const server = {
    addService: (_definition: unknown, given: grpc.UntypedServiceImplementation) => {
      handlers = given;
    },
  };
  addClusterService(server as unknown as grpc.Server, { restart, level: { current: level } } as ClusterServiceOptions);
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

test('a master restarts into 0.2.0 during a trial, but refuses once the upgrade is finalized', async () => {
  const downgraded = { version: '0.3.0', installed: '0.2.0', outdated: true };
  vi.mocked(programState).mockReturnValueOnce(downgraded).mockReturnValueOnce(downgraded);
  const restart = vi.fn();
  await expect(askToRestart(restart, levels.version03)).rejects.toEqual({
    code: grpc.status.FAILED_PRECONDITION,
    details: expect.stringContaining('cannot be rolled back'),
  });
  expect(restart).not.toHaveBeenCalled();
  await expect(askToRestart(restart, levels.kubernetes137)).resolves.toMatchObject({ restarts: true });
});
