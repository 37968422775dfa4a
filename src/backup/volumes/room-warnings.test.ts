import { expect, onTestFinished, test, vi } from 'vitest';
import type { Event } from '../../api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import { backupResources } from '../../api/volume-backups/types.ts';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { sourceAnnotations } from './consistency.ts';
import type { VolumeBackupContext } from './context.ts';
import { runRoomWarnings } from './room-warnings.ts';
import { claim, volume } from './testing/objects.ts';

test('a new claim triggers a check of all claims on its node, and warns about those whose snapshot would not fit', async () => {
  const live = claim('live');
  live.metadata!.annotations = { [sourceAnnotations.consistency]: 'live' };
  const claims = [claim('elsewhere'), live, claim('new'), claim('large')];
  const volumes = [volume('elsewhere', 'n2'), ...['live', 'new', 'large'].map((name) => volume(name, 'n1'))];
  const informer = (objects: readonly TypedObject[], added?: object) => ({
    synced: Promise.resolve(true),
    list: () => objects,
    get: (key: string) => objects.find(({ metadata }) => metadata?.name === key.replace('shop/', '')),
    addHandler: ({ add }: { add?: (object: object) => void }) => added && add?.(added),
  });
  const informers = new Map<object, object>([
    [backupResources.backups, informer(claims, claim('new'))],
    [resources.persistentVolumeClaims, informer(claims)],
    [resources.persistentVolumes, informer(volumes)],
  ]);
  const events: Event[] = [];
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void runRoomWarnings({
    ...{ clock: systemClock, logger: silentLogger, signal: stop.signal },
    informers: { of: (resource: object) => informers.get(resource) },
    client: { create: async (_resource: object, event: Event) => events.push(event) },
    call: async (_node: string, _id: string, { volumeId }: { volumeId: string }) => ({
      state: 'done',
      result: volumeId === 'id-new' ? {} : { snapshotShortage: 'it needs more' },
    }),
  } as unknown as VolumeBackupContext);
  await vi.waitFor(() => expect(events).not.toEqual([]), { timeout: 60_000 });
  expect(events).toMatchObject([{ reason: 'NoRoomForSnapshot', type: 'Warning', involvedObject: { name: 'large' } }]);
});
