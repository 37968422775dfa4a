/**
 * Maintains a backup repository: opens it and determines which cluster owns it. If this cluster does, the job runs the
 * steps that its order requests: checking the data, expiring backups and pruning.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type Catalog, catalogOf, type Orphan, readSnapshots } from '../../backup/volumes/catalog.ts';
import type { JobRequests, JobResults } from '../../backup/volumes/jobs.ts';
import { type MaintenanceOrder, maxClaimsInOrder } from '../../backup/volumes/maintenance-plan.ts';
import { becomesOwner, requireOwner } from '../../backup/volumes/ownership.ts';
import { ownerTags, writeRecord } from '../../backup/volumes/records.ts';
import { type ResticOptions, runLocking, runRestic, saysFull, shortTimeoutMs } from '../../backup/volumes/restic.ts';
import { lostBackups, planExpiry, removalSteps } from '../../backup/volumes/retention.ts';
import { replaceFile } from '../../lib/fs/durable-file.ts';
import { type RepositoryContext, requireDirectory, resticOptions } from './restic-context.ts';

const maxIdsPerCommand = 1_000;
/**
 * A check reads about this many packs (1 GiB), or more if reading all packs would otherwise take more than `maxParts`
 * checks.
 */
const packsPerCheck = 64;
const maxParts = 14;
const maxDamageLength = 1_000;
const maxLostNamed = 10;
const maxLostReported = 1_000;
/**
 * A file that reserves space in a directory repository, because restic must write a lock and an index before it can
 * free anything.
 */
const reserve = { name: 'trimast-reserve', bytes: 4 * 2 ** 20 };

export async function maintain(
  job: JobRequests['maintain'],
  context: RepositoryContext,
): Promise<JobResults['maintain']> {
  const { repository, mayCreate, order } = job;
  const options = resticOptions(repository, context);
  const short = { ...options, timeoutMs: shortTimeoutMs };
  await requireDirectory(mayCreate ? dirname(repository.url) : repository.url);
  const isNew = mayCreate && (await create(short));
  // This also verifies the password.
  let catalog = catalogOf(await readSnapshots(options));
  // Without a maintenance order, nothing is removed: the job comes from an older leader, which cannot prove that its
  // cluster owns the backups.
  if (!order) return {};
  if (becomesOwner(catalog, order, isNew)) {
    await withReserve(options, () => writeRecord(ownerTags(catalog, order.cluster, order.takeOver), options));
    catalog = catalogOf(await readSnapshots(options));
  }
  const repositoryId: string = JSON.parse(await runRestic(['cat', 'config', '--no-lock'], short)).id;
  const { cluster: owner = '', term, isInherited } = catalog.owner ?? {};
  const opened = { repositoryId, owner, term, isInherited };
  if (opened.owner !== order.cluster) return opened;
  let damage: string | undefined;
  let removed: string | undefined;
  try {
    const { check } = order;
    if (check !== undefined) damage = await withReserve(options, () => findDamage(check, options));
    if (order.keep || order.prune || check !== undefined) {
      // Reads the catalog again, because the check may have taken hours.
      if (check !== undefined && !damage) catalog = catalogOf(await readSnapshots(options));
      requireOwner(catalog, order.cluster);
      const { lost, missing, others } = findLosses(catalog, order);
      removed = listOf(others.map(describeOrphan));
      // Returns before pruning if backups have vanished, because a prune would delete the data that "restic recover"
      // can still find.
      if (lost.length + missing.length > 0) return { ...opened, removed, ...lossReport(lost, missing, damage) };
    }
    if (damage) return { ...opened, removed, damage };
    if (order.keep) await withReserve(options, () => expire(catalog, order, options));
    if (order.prune) await prune(options);
    await keepReserve(options);
    return { ...opened, removed, damage, isPruned: order.prune };
  } catch (error) {
    // A clean check clears an earlier damage report only if the search for vanished backups also completed.
    if (removed === undefined) damage ||= undefined;
    return { ...opened, removed, damage, problem: (error as Error).message };
  }
}

/** Creates the repository, and returns false if it already exists. */
function create(options: ResticOptions): Promise<boolean> {
  return runRestic(['init'], options).then(
    () => true,
    async (error: Error) => {
      if (/config file already exists|already initialized/.test(error.message)) return false;
      if (!/BucketExists: Access Denied/.test(error.message)) throw error;
      // restic 0.14 first checks the whole bucket, which is denied to access keys that are limited to the repository's
      // prefix. So this opens an existing repository instead.
      await runRestic(['cat', 'config', '--no-lock'], options).catch(({ message }: Error) => {
        throw new Error(
          `${error.message}. The access keys are not allowed to create a repository, and no existing repository could be opened: ${message}`,
        );
      });
      return false;
    },
  );
}

async function listPacks(options: ResticOptions): Promise<string[]> {
  return (await runRestic(['list', 'packs', '--no-lock'], options)).split('\n').filter(Boolean);
}

/**
 * Checks the repository's structure and one part of its data, chosen by `turn`. Reads all data if `turn` is `all` or
 * the repository is small. Returns the errors found, or an empty string.
 */
async function findDamage(turn: number | 'all', options: ResticOptions): Promise<string> {
  const parts = Math.min(maxParts, Math.ceil((await listPacks(options)).length / packsPerCheck));
  const data = turn === 'all' || parts <= 1 ? '--read-data' : `--read-data-subset=${(turn % parts) + 1}/${parts}`;
  let findings = '';
  const onError = (text: string) => {
    if (findings.length < maxDamageLength && !findings.includes(text)) findings += `${findings && '; '}${text}`;
  };
  return runLocking(['check', '--quiet', data], { ...options, onError }).then(
    () => '',
    (error: Error) => {
      if (!/contains errors|LoadIndex returned errors/.test(error.message)) throw error;
      return findings.slice(0, maxDamageLength);
    },
  );
}

const shortId = (id: string) => id.slice(0, 8);

/**
 * Finds vanished backups. `lost` belong to protected claims, and `missing` were expected but have left no record.
 * `others` belong to deleted or skipped claims, and do not count as damage: users remove such backups by hand, because
 * no later backup expires them.
 */
function findLosses(catalog: Catalog, { keep, claims, expected = [] }: MaintenanceOrder) {
  const uids = new Set(claims);
  // If the list of claims has reached its limit, it may be incomplete, so all claims count as protected.
  const isProtected = ({ uid }: Orphan) => uids.has(uid) || claims.length >= maxClaimsInOrder;
  const gone = lostBackups(catalog, keep);
  const listed = catalog.backups.flatMap(({ id, originalId = id }) => [id, originalId]);
  const known = new Set([...listed, ...gone.map(({ dataId }) => dataId)].map(shortId));
  return {
    lost: gone.filter(isProtected),
    missing: expected.filter((id) => !known.has(shortId(id))),
    others: gone.filter((one) => !isProtected(one)),
  };
}

const describeOrphan = ({ dataId, namespace, name, record }: Orphan) =>
  `${shortId(dataId)} of ${namespace}/${name} (record ${shortId(record.id)})`;

function listOf(names: readonly string[]): string {
  const more = names.length > maxLostNamed ? `, and ${names.length - maxLostNamed} more` : '';
  return `${names.slice(0, maxLostNamed).join(', ')}${more}`;
}

function lossReport(lost: readonly Orphan[], missing: readonly string[], otherDamage: string | undefined) {
  const named = listOf([...missing.map((id) => `${id} (no record)`), ...lost.map(describeOrphan)]);
  return {
    damage: [`backups have vanished: ${named}`, otherDamage].filter(Boolean).join('; '),
    lostSnapshots: [...missing, ...lost.map(({ dataId }) => shortId(dataId))].slice(0, maxLostReported),
    missingSnapshots: missing.slice(0, maxLostReported),
  };
}

async function expire(catalog: Catalog, order: MaintenanceOrder, options: ResticOptions): Promise<void> {
  for (const ids of removalSteps(planExpiry(catalog, order)))
    for (let from = 0; from < ids.length; from += maxIdsPerCommand)
      await runLocking(['forget', '--quiet', ...ids.slice(from, from + maxIdsPerCommand)], options);
}

async function prune(options: ResticOptions): Promise<void> {
  await runLocking(['prune', '--quiet'], options).catch((error: Error) => {
    if (!saysFull(error.message)) throw error;
    // The repository is full, so this retries without repacking: restic then deletes only whole packs and writes only
    // the index.
    return withReserve(options, () => runLocking(['prune', '--quiet', '--max-repack-size=0'], options));
  });
}

function reservePath({ repository }: ResticOptions): string | undefined {
  return repository.url.startsWith('/') ? join(repository.url, reserve.name) : undefined;
}

/**
 * Runs an operation. If a directory repository is full and still has its reserve, deletes the reserve and retries once.
 */
async function withReserve<T>(options: ResticOptions, run: () => Promise<T>): Promise<T> {
  return run().catch(async (error: Error) => {
    const path = reservePath(options);
    if (path === undefined || !saysFull(error.message) || !existsSync(path)) throw error;
    await rm(path, { force: true });
    return run();
  });
}

async function keepReserve(options: ResticOptions): Promise<void> {
  const path = reservePath(options);
  if (path === undefined || existsSync(path)) return;
  // Random bytes take up their full size even on a compressing file system.
  await replaceFile(path, randomBytes(reserve.bytes)).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOSPC' && error.code !== 'EDQUOT') throw error;
  });
}
