/**
 * Runs the log agent in its own process, so that it can be measured and killed: `agent.ts DIR OUTPUT`. It rotates the
 * logs as a node agent does.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '../../src/lib/clock.ts';
import { silentLogger } from '../../src/lib/logger.ts';
import { LogAgent, outputOf } from '../../src/log-agent/index.ts';
import { rotateLog } from '../../src/node-agent/housekeeping/log-rotation.ts';

const [folder = '', output = ''] = process.argv.slice(2);
const limits = { maxBytes: 10 * 1024 * 1024, maxFiles: 5 };
const logsRoot = join(folder, 'pods');

const agent = new LogAgent({
  node: 'bench',
  logsRoot,
  dataDir: join(folder, 'data'),
  maxKeptBytes: 4 * 1024 ** 3,
  removedPodLogMs: 0,
  podOf: (uid) => ({ namespace: 'default', name: uid, uid, labels: { app: 'bench' }, annotations: {}, images: {} }),
  createOutput: (pipeline) => outputOf(pipeline, { node: 'bench' }),
  onState: (_, problem) => problem !== undefined && console.error(problem),
  clock: systemClock,
  logger: silentLogger,
});
await agent.setPipelines([
  {
    metadata: { namespace: 'kube-system', name: 'bench', uid: 'bench' },
    spec: { parse: { format: 'json' }, output: JSON.parse(output) },
  },
]);
for (;;) {
  // Reopening is a no-op: the writer opens the file by name for each write, so it continues in the new file.
  for (const pod of readdirSync(logsRoot))
    await rotateLog(join(logsRoot, pod, 'main/0.log'), limits, Date.now(), async () => undefined, agent.files);
  await agent.files.look();
  await new Promise((resolve) => setTimeout(resolve, 1_000));
}
