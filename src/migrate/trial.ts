/** Has the target validate the planned objects with dry runs, so that a rejection shows before the source is stopped. */
import { ApiError } from '../api/status.ts';
import { findKind } from '../client/discovery.ts';
import type { HttpClient } from '../client/http-client.ts';
import { resourcePath } from '../client/paths.ts';
import { Semaphore } from '../lib/async/semaphore.ts';
import { Findings } from './plan/findings.ts';
import type { Copy, Plan } from './plan/plan.ts';

const maxParallelRequests = 16;

/** Objects of a CRD that is still to be copied cannot be tried. Services are not, since their addresses can give way. */
export async function withTrial(plan: Plan, target: HttpClient): Promise<Plan> {
  const findings = new Findings();
  const attempt = async ({ id, item, object }: Copy) => {
    // A namespace that does not exist yet would reject everything.
    const isMoved = item.namespace !== undefined && !plan.target.get(`namespaces/${item.namespace}`);
    const namespace = isMoved ? 'default' : item.namespace;
    const onWarning = (text: string) => {
      if (text.includes('unknown field')) findings.add('warning', `The target drops the ${text} of these`, id);
    };
    try {
      await target.transport.send({
        method: 'POST',
        path: `${resourcePath(item.resource, namespace)}?dryRun=All&fieldValidation=Warn`,
        body: JSON.stringify({ ...object, metadata: { ...object.metadata, namespace } }),
        onWarning,
      });
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      // Other failures, and policies, may depend on what does not exist yet. The real creation reports them.
      const isInvalid =
        ['Invalid', 'BadRequest'].includes(error.reason) && !/admission ?(webhook|policy)/i.test(error.message);
      if (isInvalid)
        findings.add('blocker', 'The target rejects these. Correct or --exclude them', `${id}: ${error.message}`);
    }
  };
  const turns = new Semaphore(maxParallelRequests);
  const testable = plan.copies.filter(
    ({ item, object, present }) =>
      !present && item.type !== 'services' && findKind(plan.target.resources, object.apiVersion!, object.kind!),
  );
  await Promise.all(testable.map((copy) => turns.run(() => attempt(copy))));
  return { ...plan, findings: [...plan.findings, ...findings.all()] };
}
