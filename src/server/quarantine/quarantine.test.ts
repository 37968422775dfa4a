/**
 * Tests the records, the guard and the loops together. The watchdog needs real processes; see
 * e2e/ha/quarantine.full.e2e.ts.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ConfigMap, Event, Pod } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { jobController } from '../../controllers/job/controller.ts';
import { trackingFinalizer } from '../../controllers/job/pods.ts';
import { ControlLoop } from '../../controllers/runtime/control-loop.ts';
import { harness, ManualClock } from '../../controllers/testing/harness.ts';
import { Decider } from '../../scheduler/framework/decider.ts';
import { startScheduler } from '../../scheduler/scheduler.ts';
import { createGuard } from './guard.ts';
import { readNotes, writeNote } from './notes.ts';
import { Quarantine } from './quarantine.ts';
import { fromConfigMap, type QuarantineRecord, toConfigMap } from './record.ts';
import { WorkTracker } from './work-tracker.ts';

const key = { namespace: 'default', name: 'bad' };
const subject = { loop: 'job', ...resources.jobs, ...key, uid: 'u', generation: 1 };
const fatal: QuarantineRecord = { subject, state: 'fatal', reason: 'blocked', reporter: 'dead' };
const ownerReferences = [{ apiVersion: 'batch/v1', kind: 'Job', name: 'bad', uid: 'u', controller: true }];
const podOf = (name: string, more = {}): Pod => ({ metadata: { ...key, name, ...more }, spec: { containers: [] } });

function master(note?: QuarantineRecord) {
  const clock = new ManualClock();
  const { client, context: plain, stop } = harness(clock);
  const notesDir = mkdtempSync(join(tmpdir(), 'trimast-notes-'));
  onTestFinished(() => {
    stop();
    rmSync(notesDir, { recursive: true });
  });
  if (note) writeNote(notesDir, note);
  client.seed(resources.jobs, { kind: 'Job', metadata: { ...key, uid: 'u', generation: 1 }, spec: {} });
  const quarantine = new Quarantine({ ...plain, notesDir });
  void quarantine.run(plain.signal);
  const informers = new InformerSet({ ...plain, guard: createGuard(quarantine, new WorkTracker(), clock) });
  const context = { ...plain, informers, name: 'job' };
  return {
    client,
    context,
    quarantine,
    notesDir,
    reasons: () => client.all<Event>(resources.events).map(({ reason }) => reason),
    states: () => client.all<ConfigMap>(resources.configMaps).map((map) => fromConfigMap(map)?.state),
    changeSpec: () => client.patch(resources.jobs, key, 'merge', { spec: { parallelism: 2 } }),
    control(reconcile = vi.fn(async () => undefined)) {
      void new ControlLoop(context, { resource: resources.jobs, kind: 'Job' }).runs(1, reconcile).run();
      return reconcile;
    },
    async pass(seconds: number) {
      for (let second = 0; second < seconds; second++) {
        clock.advance(1_000);
        for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
      }
    },
  };
}

test('a record left on disk by the previous run is stored and announced, and quarantines the object until its spec changes', async () => {
  const { client, control, pass, reasons, states, notesDir, changeSpec } = master(fatal);
  const reconcile = control();
  await pass(3);
  await client.patch(resources.jobs, key, 'merge', { status: { active: 1 } }, 'status');
  await pass(700);
  expect([reconcile.mock.calls, reasons(), states(), readNotes(notesDir)]).toEqual([
    [],
    ['Quarantined'],
    ['fatal'],
    [],
  ]);
  await changeSpec();
  await pass(5);
  expect([reconcile.mock.calls.length, reasons(), states()]).toEqual([1, ['Quarantined', 'QuarantineLifted'], []]);
});

test("one master's death while reconciling an object only delays it, and a second death quarantines it", async () => {
  const { client, quarantine, pass, reasons, states } = master({ ...fatal, state: 'suspected' });
  await pass(20);
  await client.update(resources.configMaps, toConfigMap({ ...fatal, state: 'suspected', reason: 'renewed' }));
  await pass(20);
  expect(quarantine.holds(subject)).toBe(true);
  await pass(20);
  expect([quarantine.holds(subject), reasons()]).toEqual([false, []]);
  await client.create(resources.configMaps, toConfigMap({ ...fatal, state: 'suspected' }));
  await pass(40);
  expect([quarantine.holds(subject), reasons(), states()]).toEqual([true, ['Quarantined'], ['fatal']]);
});

test('a master that is still running removes its own record in the state "suspected"', async () => {
  const { client, quarantine, pass, states } = master();
  await client.create(
    resources.configMaps,
    toConfigMap({ ...fatal, state: 'suspected', reporter: quarantine.reporter }),
  );
  await pass(3);
  expect(states()).toEqual([]);
});

test.each([
  [new RangeError('Invalid array length'), ['failing']],
  [new ApiError('Forbidden', 'exceeded quota'), []],
  [new TypeError('fetch failed', { cause: 'refused' }), []],
])('reconciles that throw %s produce the quarantine records %j, and are retried later', async (error, expected) => {
  const { control, pass, states } = master();
  const reconcile = control(vi.fn(() => Promise.reject(error)));
  await pass(30);
  expect(states()).toEqual(expected);
  reconcile.mockClear().mockResolvedValue(undefined);
  await pass(600);
  expect([reconcile.mock.calls.length, states()]).toEqual([1, []]);
});

test('pods of a quarantined Job lose their finalizer when it is deleted in the foreground', async () => {
  const { client, context, pass, states } = master(fatal);
  client.seed(resources.pods, podOf('a', { ownerReferences, finalizers: [trackingFinalizer] }));
  void jobController(context).run();
  await pass(3);
  await client.delete(resources.jobs, key, { propagationPolicy: 'Foreground' });
  await pass(3);
  expect([client.all(resources.pods)[0]!.metadata!.finalizers ?? [], states()]).toEqual([[], ['fatal']]);
});

test('watch handlers see a quarantined object only after its spec changes', async () => {
  const { context, pass, changeSpec } = master({ ...fatal, subject: { ...subject, loop: 'watch-handlers' } });
  const add = vi.fn();
  context.informers.of(resources.jobs).addHandler({ add });
  await pass(3);
  expect(add).not.toHaveBeenCalled();
  await changeSpec();
  await pass(3);
  expect(add).toHaveBeenCalledOnce();
});

test('a pod that makes the scheduler throw blocks only the pods of its workload', async () => {
  const { client, context, pass, states, changeSpec } = master();
  const bound = () => client.all<Pod>(resources.pods).flatMap((pod) => (pod.spec?.nodeName ? pod.metadata!.name : []));
  client.seed(resources.nodes, { metadata: { name: 'n' }, status: { allocatable: { pods: '9' } } });
  client.seed(resources.pods, podOf('first', { ownerReferences }));
  const decide = vi.spyOn(Decider.prototype, 'decide').mockImplementation(() => {
    throw new TypeError('bug');
  });
  void startScheduler({ ...context, term: 1 }, context, context.logger);
  await pass(60);
  decide.mockRestore();
  client.seed(resources.pods, podOf('sibling', { ownerReferences }));
  client.seed(resources.pods, podOf('other'));
  await pass(20);
  expect([bound(), states()]).toEqual([['other'], ['failing']]);
  await changeSpec();
  await pass(5);
  expect(bound().sort()).toEqual(['first', 'other', 'sibling']);
});

test('a quarantine record in the stored format is read, and invalid records are ignored', () => {
  const record =
    '{"subject":{"loop":"job","group":"batch","version":"v1","resource":"jobs","namespace":"default","name":"bad",' +
    '"uid":"u","generation":1},"state":"fatal","reason":"blocked","reporter":"dead"}';
  const read = (text: string) =>
    fromConfigMap({ metadata: { name: 'quarantine-fatal-3eedece1a9e17b26' }, data: { record: text } });
  expect(read(record)).toEqual(fatal);
  for (const text of ['', 'null', '{"subject":{}}', record.replace('fatal', 'new')]) expect(read(text)).toBeUndefined();
});
