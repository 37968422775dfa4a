/** Stands in for `src/server/driver-caller.ts`: a master calls the storage driver through the agent of a node. */
import { create } from '@bufbuild/protobuf';
import type { CallDriver } from '../../../src/controllers/index.ts';
import { request } from '../runtime/connection.ts';
import { currentHost } from '../runtime/host.ts';

const responseTimeoutMs = 130_000;

export function driverCaller(): CallDriver {
  return ({ node }, method, message) => {
    const { world } = currentHost();
    return request(world.machine(node)!, responseTimeoutMs, async () =>
      create(method.output, (await world.driver.handle(method.name, create(method.input, message))) as never),
    );
  };
}
