/** Rules for statuses that have several writers. A node may change only its own part. */
import type { PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { type LogPipeline, maxDroppingNodes } from '../../../api/log-pipelines/types.ts';
import { type NodeRequest, same } from './rule.ts';

/** The maximum number of problems that agents keep in a LogPipeline's status. */
const maxPipelineProblems = 20;

/**
 * In a PersistentVolumeClaim, a node may change only the status fields that an expansion uses: the capacity, the
 * conditions, and the allocated resources with their statuses.
 */
export function admitClaim({ request, node, refuse }: NodeRequest): void {
  if (request.subresource !== 'status') refuse('may only update PVC status');
  if (request.operation !== 'UPDATE') refuse(`unexpected operation "${request.operation}"`);
  if (!same(fixedPart(request.object as PersistentVolumeClaim), fixedPart(request.oldObject as PersistentVolumeClaim)))
    refuse(`node "${node}" is not allowed to update fields other than status.quantity and status.conditions`);
}

function fixedPart({ metadata, spec, status }: PersistentVolumeClaim): object {
  const expansion = { capacity: null, conditions: null, allocatedResources: null, allocatedResourceStatuses: null };
  return {
    metadata: { ...metadata, resourceVersion: null, managedFields: null },
    spec,
    status: { ...status, ...expansion },
  };
}

export function admitPipelineStatus({ request, node, refuse }: NodeRequest): void {
  if (request.subresource !== 'status') refuse('a node may update only the status of a LogPipeline');
  const [now, before] = [request.object, request.oldObject].map((one) => (one as unknown as LogPipeline).status ?? {});
  const ofOthers = (status: typeof now) => (status?.problems ?? []).filter((problem) => problem.node !== node);
  const { length } = now?.problems ?? [];
  // The list is bounded: the node's own problem may displace the oldest one.
  const isFull = length >= maxPipelineProblems && length === before?.problems?.length;
  if (!same(ofOthers(now), ofOthers(before)) && !(isFull && same(ofOthers(now), ofOthers(before).slice(1))))
    refuse(`node "${node}" cannot change the problems of other nodes in status.problems`);
  const [dropped, droppedBefore] = [now?.dropped, before?.dropped];
  if (same(dropped, droppedBefore)) return;
  const [shares, sharesBefore] = [dropped, droppedBefore].map((one) =>
    (one?.nodes ?? []).filter((share) => share.node !== node),
  );
  const kept = sharesBefore!.slice(1 - maxDroppingNodes);
  if (dropped?.node !== node || dropped.events < (droppedBefore?.events ?? 0) || !same(shares, kept))
    refuse(`node "${node}" can only increase the count of its own dropped events in status.dropped`);
}
