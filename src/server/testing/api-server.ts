/**
 * Runs the API server and the CRD controller in this process, for tests with stock kubectl. There is no Raft, scheduler
 * or node.
 */
import { join } from 'node:path';
import { startHttpHarness } from '../../apiserver/testing/http-harness.ts';
import { EventRecorder } from '../../client/events.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { customResourceDefinitionController } from '../../controllers/custom-resource-definitions/controller.ts';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { writeKubeconfig } from '../../pki/kubeconfig.ts';
import { ensureServiceCidr } from '../service-ranges.ts';

export interface ApiServerAlone {
  /** The directory that holds an administrator's `kubeconfig`. */
  readonly folder: string;
  stop(): Promise<void>;
}

export async function startApiServer(): Promise<ApiServerAlone> {
  const harness = await startHttpHarness({}, { serviceFamilies: ['IPv4'], mutatingAdmissionPolicies: true });
  const { client, pki, server } = harness;
  await ensureServiceCidr(client, '10.96.0.0/16', Date.now());
  const stop = new AbortController();
  const informers = new InformerSet({ client, signal: stop.signal, logger: silentLogger });
  const recorderFor = (component: string) =>
    new EventRecorder({ client, component, logger: silentLogger, clock: systemClock });
  const context = { client, informers, signal: stop.signal, logger: silentLogger, clock: systemClock, recorderFor };
  void customResourceDefinitionController(context as never).run();
  const url = `https://127.0.0.1:${server.port}`;
  writeKubeconfig(join(pki.path, 'kubeconfig'), {
    server: url,
    clusterName: 'a',
    userName: 'admin',
    files: pki.files('admin'),
  });
  return {
    folder: pki.path,
    async stop() {
      stop.abort();
      await harness.stop();
    },
  };
}
