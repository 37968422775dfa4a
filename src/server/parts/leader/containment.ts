/**
 * Quarantines an object that crashes or blocks the leader loops, so that it cannot keep taking masters down; see
 * ../../quarantine.
 */
import { join } from 'node:path';
import type { ObjectGuard } from '../../../client/object-guard.ts';
import { systemClock as clock } from '../../../lib/clock.ts';
import type { LeaderLoop } from '../../leader-loops.ts';
import { createGuard } from '../../quarantine/guard.ts';
import { Quarantine } from '../../quarantine/quarantine.ts';
import { startWatchdog } from '../../quarantine/watchdog.ts';
import { WorkTracker } from '../../quarantine/work-tracker.ts';
import type { Api } from '../api.ts';
import type { Members } from '../members.ts';
import type { MasterContext } from '../part.ts';

export interface Containment {
  readonly guard: ObjectGuard;
  /** Wraps a loop so that it waits until the watchdog runs and the quarantine records are loaded. */
  whenReady(loop: LeaderLoop): LeaderLoop;
  stop(): Promise<void>;
}

export function startContainment(context: MasterContext, { client }: Api, { directory }: Members): Containment {
  const { dataDir, tls } = context.config;
  const logger = context.logger.child({ part: 'quarantine' });
  const notesDir = join(dataDir, 'quarantine');
  const quarantine = new Quarantine({ client, notesDir, clock, logger });
  void quarantine.run(context.ending);
  const tracker = new WorkTracker();
  const { reporter } = quarantine;
  const watchdog = startWatchdog({ tracker, notesDir, reporter, tls, logger, onVerdict: (one) => quarantine.add(one) });
  const setPeers = () => watchdog.setPeers(directory.others().map(({ apiAddress }) => apiAddress));
  directory.onChange(setPeers);
  setPeers();
  const ready = watchdog.started.then(() => quarantine.synced);
  return {
    guard: createGuard(quarantine, tracker, clock),
    whenReady: (loop) => ({
      ...loop,
      prepare: (signal) => void ready.then((isSynced) => isSynced && loop.prepare?.(signal)),
      async start(leading) {
        if ((await ready) && !leading.signal.aborted) await loop.start(leading);
      },
    }),
    stop: () => watchdog.stop(),
  };
}
