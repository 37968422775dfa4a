/**
 * Carries out StorageVersionMigrations, one page of objects per reconcile.
 *
 * The order of writes makes every step safe to repeat: the CustomResourceDefinition gets the StorageMigrating
 * condition, then the start revision is recorded, then the objects are rewritten, then the definition's
 * `storedVersions` change, and the migration's outcome comes last.
 */
import type {
  CustomResourceDefinition,
  CustomResourceDefinitionStatus,
} from '../../api/generated/types/apiextensions-v1.ts';
import { qualifiedResource } from '../../api/status.ts';
import type { GroupVersionResource } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ReconcileResult } from '../../client/work-queue.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { customResourceDefinitions, resourceOfDefinition } from '../shared/custom-resources.ts';
import {
  definitionAtEnd,
  definitionAtStart,
  endedStatus,
  hasEnded,
  isRunning,
  type Migration,
  nextToRun,
  type Outcome,
  refusalOf,
  runningStatus,
  startOf,
  targetOf,
} from './plan.ts';
import { currentRevision, type Progress, RewriteRefused, rewritePage } from './rewrite-page.ts';

export const storageVersionMigrations = {
  group: 'storagemigration.k8s.io',
  version: 'v1',
  resource: 'storageversionmigrations',
} as const;

const workers = 2;
/** The pause between two pages, which limits a migration to about 500 writes per second. */
const pauseMs = 100;
const reportMs = 10_000;
/** How long to wait for an unknown resource, because a migration may be applied together with its definition. */
const waitForResourceMs = 60_000;
/** Maps a resource whose objects are stored as another resource to the name of that resource. */
const aliases: ReadonlyMap<string, string> = new Map([['events.events.k8s.io', 'events']]);

type Definition = CustomResourceDefinition;

interface Cursor extends Progress {
  readonly uid: string | undefined;
  readonly reportedMs: number;
}

export function storageVersionMigrationController(
  context: ControllerContext,
  builtIn: readonly GroupVersionResource[],
): Runnable {
  const { client, clock } = context;
  const loop = new ControlLoop<Migration>(context, {
    resource: storageVersionMigrations,
    kind: 'StorageVersionMigration',
  });
  const isOpen = (migration: Migration) => isRunning(migration) || !hasEnded(migration);
  loop.objects.addIndexer('target', (migration) => (isOpen(migration) ? [targetOf(migration)] : []));
  const openFor = (target: string) => loop.objects.byIndex('target', target);
  loop.watches<Migration>(storageVersionMigrations, ({ object, isGone }) =>
    isGone || !isOpen(object) ? [object, ...openFor(targetOf(object))] : [],
  );
  const definitions = loop.watches<Definition>(customResourceDefinitions, ({ object }) => openFor(keyOf(object)));
  /** The progress of each migration, by name. A new leader lists from the beginning. */
  const cursors = new Map<string, Cursor>();

  return loop.runs(workers, reconcile, { bury, concerns: isOpen, restMs: () => pauseMs });

  async function reconcile(migration: Migration): Promise<ReconcileResult | undefined> {
    const target = targetOf(migration);
    if (nextToRun(openFor(target)) !== migration) return undefined;
    // If another client has set the outcome, only clear the running conditions.
    if (hasEnded(migration)) return finish(migration, undefined);
    const known = builtIn.find((one) => qualifiedResource(one) === (aliases.get(target) ?? target));
    // Bypass the cache: a rewrite through a former storage version would drop the fields of the current one.
    const definition = known ? undefined : await readDefinition(target);
    const resource = known ?? (definition && resourceOfDefinition(definition));
    if (!resource) {
      const leftMs = Date.parse(migration.metadata?.creationTimestamp ?? '') + waitForResourceMs - loop.nowMs;
      if (leftMs > 0) return { requeueAfterMs: leftMs };
      const message = `resource "${target}" is neither built in nor a served custom resource: check spec.resource`;
      return finish(migration, { type: 'Failed', message });
    }
    const refusal = definition && refusalOf(definition);
    if (refusal) return finish(migration, { type: 'Failed', message: refusal });
    const startRevision = migration.status?.resourceVersion;
    try {
      if (startRevision && isRunning(migration)) return await advance(migration, resource, startRevision);
      if (definition) await patchDefinition(definition, definitionAtStart(definition, keyOf(migration), loop.nowMs));
      const resourceVersion = startRevision ?? (await currentRevision(client, resource));
      await loop.writeStatus(migration, { ...runningStatus(migration, '', loop.nowMs), resourceVersion });
      return undefined;
    } catch (error) {
      const { message } = error as Error;
      if (error instanceof RewriteRefused) return finish(migration, { type: 'Failed', message });
      await loop.writeStatus(migration, runningStatus(migration, `; transient error: ${message}`, loop.nowMs));
      throw error;
    }
  }

  async function advance(migration: Migration, resource: GroupVersionResource, startRevision: string) {
    const { name = '', uid } = migration.metadata!;
    const saved = cursors.get(name);
    const cursor = saved && saved.uid === uid ? saved : { uid, objects: 0, reportedMs: clock.monotonicMs() };
    const progress = await rewritePage(client, resource, startRevision, cursor);
    if (!progress.next)
      return finish(migration, { type: 'Succeeded', message: `Migration completed: ${progress.objects} objects` });
    const nowMs = clock.monotonicMs();
    const reports = nowMs - cursor.reportedMs >= reportMs;
    cursors.set(name, { ...progress, uid, reportedMs: reports ? nowMs : cursor.reportedMs });
    if (reports)
      await loop.writeStatus(migration, runningStatus(migration, `, ${progress.objects} objects done`, loop.nowMs));
    return { requeueAfterMs: pauseMs };
  }

  async function finish(migration: Migration, outcome: Outcome | undefined): Promise<undefined> {
    await unmark(targetOf(migration), keyOf(migration), outcome?.type === 'Succeeded');
    await loop.writeStatus(migration, endedStatus(migration, outcome, loop.nowMs));
    cursors.delete(keyOf(migration));
    return undefined;
  }

  /** Clears the StorageMigrating condition of the definition whose migration was deleted while running. */
  async function bury(name: string): Promise<void> {
    cursors.delete(name);
    const marked = definitions.list().find((definition) => startOf(definition, name));
    if (marked) await unmark(keyOf(marked), name, false);
  }

  async function unmark(target: string, migration: string, hasSucceeded: boolean): Promise<void> {
    const definition = await readDefinition(target);
    const status = definition && definitionAtEnd(definition, migration, hasSucceeded, loop.nowMs);
    if (status) await patchDefinition(definition, status);
  }

  function readDefinition(name: string): Promise<Definition | undefined> {
    return gone(client.get<Definition>(customResourceDefinitions, { name }));
  }

  /** Patches the definition's status. Fails with `Conflict` if the definition has changed since it was read. */
  async function patchDefinition({ metadata }: Definition, status: CustomResourceDefinitionStatus): Promise<void> {
    const patch = { metadata: { resourceVersion: metadata?.resourceVersion }, status };
    await client.patch(customResourceDefinitions, { name: metadata!.name! }, 'merge', patch, 'status');
  }
}
