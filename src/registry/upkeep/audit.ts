/** Compares the nodes' disks with the records and carries out `audit-plan.ts`. */
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { NodeAddress } from '../blobs/node-store.ts';
import type { Digest } from '../digest.ts';
import { FileRemover } from '../reconcile/file-remover.ts';
import { ifUnsupported, type SurveyOptions, takeSurvey } from '../reconcile/survey.ts';
import { type AuditPlan, planAudit } from './audit-plan.ts';
import type { EpochSync } from './epoch-sync.ts';

export interface AuditOptions extends SurveyOptions {
  readonly sync: EpochSync;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called for each node whose disk was read, with its number of unrecorded layers. */
  readonly onUnrecorded?: (node: string, layers: number) => Promise<void>;
}

/** Returns false if some steps must be retried. */
export async function auditDisks(options: AuditOptions, wantedCopies: number): Promise<boolean> {
  const { catalog, store, sync, logger } = options;
  const survey = await takeSurvey(options);
  const plan = planAudit(survey, wantedCopies);
  for (const { blob, node } of plan.found) {
    logger.info(
      { node: node.name, digest: blob.spec.digest },
      'found a copy of an image blob on a node that the ImageBlob object did not list',
    );
    await catalog.changeNodes(blob, (names) => [...new Set([...names, node.name])]);
  }
  let isComplete = await strikeMissing(options, plan);
  sync.reset(survey.disks);
  if (await sync.run(survey)) for (const { node, id } of plan.outdated) await store.removeManifest?.(node, id);
  else isComplete = false;
  const remover = new FileRemover(options, survey.blobs);
  for (const { node, digest, others } of plan.remove) {
    const isSafe = !others || (await areIntact(options, others, digest));
    if (isSafe && (await remover.remove(node, digest).catch(() => false)))
      logger.info(
        { node: node.name, digest },
        'removed a blob from a node: no image needs it, or it is a surplus copy',
      );
    else isComplete = false;
  }
  for (const { node, blobs } of survey.disks)
    await options.onUnrecorded?.(node.name, plan.unrecorded.intersection(blobs).size);
  if (plan.unrecorded.size > 0)
    logger.warn(
      { count: plan.unrecorded.size },
      'nodes hold image layers without a record, which are not deleted automatically: run "trimast image check"',
    );
  return isComplete;
}

async function strikeMissing({ catalog, store, logger }: AuditOptions, { missing }: AuditPlan): Promise<boolean> {
  let isComplete = true;
  for (const [node, own] of Map.groupBy(missing, (one) => one.node)) {
    // List the node again, because copies may have arrived since the survey.
    const listed = await store.list(node).catch(() => undefined);
    if (!listed) {
      isComplete = false;
      continue;
    }
    const present = new Set(listed.map(({ digest }) => digest));
    for (const { blob } of own) {
      if (present.has(blob.spec.digest)) continue;
      logger.warn({ node: node.name, digest: blob.spec.digest }, 'a node no longer has its copy of an image blob');
      await catalog.changeNodes(blob, (names) => names.filter((name) => name !== node.name));
    }
  }
  return isComplete;
}

/** Verifies the remaining copies, because the surplus copy is still needed if one of them is damaged. */
async function areIntact({ store }: AuditOptions, nodes: readonly NodeAddress[], digest: Digest): Promise<boolean> {
  const results = await Promise.allSettled(
    nodes.map(async (node) => store.verify?.(node, digest).catch(ifUnsupported)),
  );
  return results.every(({ status }) => status === 'fulfilled');
}
