/** Creates the components of one dispatcher, and starts their background work. */

import { Throttle } from '../lib/async/throttle.ts';
import { type Clock, systemClock } from '../lib/clock.ts';
import { neighbourOf } from '../network/neighbours.ts';
import { AgentStreams } from './agent-streams.ts';
import { AssignmentSource } from './assignment-source.ts';
import { CatchUp } from './catch-up.ts';
import { ContentIndex } from './content/content-index.ts';
import { ImageReports } from './content/image-reports.ts';
import { watchIsolation } from './isolation-watch.ts';
import { LastSeen } from './last-seen.ts';
import { LeaseRenewer } from './lease-renewer.ts';
import { busyPaceMs, heartbeatIntervalMs, overloadSampleMs } from './limits.ts';
import { NetworkSource } from './network/network-source.ts';
import type { DispatcherOptions } from './options.ts';
import { Overload } from './overload.ts';
import { paceFor } from './pace.ts';
import { Suspicions } from './suspicion/suspicions.ts';

export interface DispatcherParts {
  /**
   * The caller's own options object, not a copy, because `bgp` and `encryption` can change while the dispatcher runs.
   */
  readonly options: DispatcherOptions;
  readonly clock: Clock;
  /** Aborted when the dispatcher is closed. */
  readonly signal: AbortSignal;
  readonly streams: AgentStreams;
  readonly source: AssignmentSource;
  readonly catchUp: CatchUp;
  readonly lastSeen: LastSeen;
  readonly leases: LeaseRenewer;
  readonly pace: Throttle;
  readonly network: NetworkSource;
  readonly content: ContentIndex;
  readonly images: ImageReports;
  readonly suspicions: Suspicions;
  readonly overload: Overload;
  /** Returns the intervals for the current number of nodes. */
  intervals(): ReturnType<typeof paceFor>;
  hasQuorum: boolean;
}

export function createParts(options: DispatcherOptions, signal: AbortSignal): DispatcherParts {
  const { systemClient: client, find, logger, clock = systemClock } = options;
  const streams = new AgentStreams();
  const source = new AssignmentSource({ client, find, clock, logger, signal });
  const lastSeen = new LastSeen(clock);
  const intervals = () => paceFor(source.nodeCount, options.nodeGraceMs ?? heartbeatIntervalMs);
  const network = new NetworkSource({ client, clock, logger, signal });
  return {
    options,
    clock,
    signal,
    streams,
    source,
    lastSeen,
    intervals,
    network,
    catchUp: new CatchUp(client, source, { clock, logger, signal }),
    leases: new LeaseRenewer({ client, source, lastSeen, intervalMs: () => intervals().leaseRenewMs, clock, logger }),
    pace: new Throttle(clock, busyPaceMs),
    content: new ContentIndex(clock),
    images: new ImageReports(source, options.revocations),
    suspicions: new Suspicions({
      clock,
      logger,
      signal,
      nodes: () => network.nodes().flatMap((node) => neighbourOf(node) ?? []),
      heardMs: (node) => lastSeen.elapsedMs(node),
      heartbeatMs: () => intervals().heartbeatMs,
      onChange: () => {
        for (const stream of streams.network) stream.tellSuspects();
      },
    }),
    overload: new Overload(),
    hasQuorum: true,
  };
}

/** Starts the watches and timers. They stop when the signal aborts. */
export function startParts(parts: DispatcherParts): void {
  const { streams, intervals } = parts;
  parts.source.start();
  parts.network.start();
  forwardChangesToAgents(parts);
  repeat(
    parts,
    () => overloadSampleMs,
    () => parts.overload.sample(),
  );
  closeStreamsWhenIsolated(parts);
  repeat(
    parts,
    () => intervals().leaseRenewMs,
    () => void parts.leases.renewAll(streams.connectedNodes()),
  );
  repeat(
    parts,
    () => intervals().progressMs,
    () => streams.sendProgress(),
  );
}

function forwardChangesToAgents({ options, streams }: DispatcherParts): void {
  options.masters?.onChange(() => {
    for (const session of streams.sessions) session.tellMasters();
  });
  options.revocations?.onChange(() => {
    for (const session of streams.sessions) session.tellRevocations();
  });
}

/** A master without a quorum has stale assignments, so its agents must move to another master. */
function closeStreamsWhenIsolated(parts: DispatcherParts): void {
  const { options, clock, signal } = parts;
  const setIsolated = (isIsolated: boolean): void => {
    parts.hasQuorum = !isIsolated;
    if (isIsolated) parts.streams.closeAll('this master is cut off from the majority of masters');
  };
  if (options.followIsolation) {
    options.followIsolation(setIsolated);
    return;
  }
  void watchIsolation({
    client: options.systemClient,
    clock,
    logger: options.logger,
    signal,
    isBusy: options.isBusy,
    onIsolated: () => setIsolated(true),
    onRead: () => setIsolated(false),
  });
}

/** Calls `callback` every `intervalMs()` milliseconds until the signal aborts. */
function repeat({ clock, signal }: DispatcherParts, intervalMs: () => number, callback: () => void): void {
  const again = (): void => {
    cancel = clock.setTimer(intervalMs(), again);
    callback();
  };
  let cancel = clock.setTimer(intervalMs(), again);
  signal.addEventListener('abort', () => cancel(), { once: true });
}
