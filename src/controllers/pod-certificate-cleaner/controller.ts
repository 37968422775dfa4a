/**
 * Deletes PodCertificateRequests after 15 minutes, whether or not they were issued. A node that still needs a
 * certificate creates a new request.
 */
import type { TypedObject } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { isDeleting } from '../shared/owners.ts';

export const podCertificateRequests = {
  group: 'certificates.k8s.io',
  version: 'v1',
  resource: 'podcertificaterequests',
} as const;

const workers = 8;
const lifetimeMs = 15 * 60_000;

export function podCertificateCleanerController(context: ControllerContext): Runnable {
  const kind = { resource: podCertificateRequests, kind: 'PodCertificateRequest' };
  const loop = new ControlLoop<TypedObject>(context, kind);

  return loop.runs(workers, async (request) => {
    if (isDeleting(request)) return undefined;
    const { namespace, name = '', uid, creationTimestamp = '' } = request.metadata!;
    const leftMs = Date.parse(creationTimestamp) + lifetimeMs - loop.nowMs;
    if (leftMs > 0) return { requeueAfterMs: leftMs };
    await gone(context.client.delete(podCertificateRequests, { namespace, name }, { preconditions: { uid } }));
    return undefined;
  });
}
