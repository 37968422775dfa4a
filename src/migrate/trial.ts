/**
 * Validates the planned objects in the target with dry runs, so that rejections are found before the source is stopped.
 */
import { ApiError } from '../api/status.ts';
import { findKind } from '../client/discovery.ts';
import type { HttpClient } from '../client/http-client.ts';
import { resourcePath } from '../client/paths.ts';
import { Semaphore } from '../lib/async/semaphore.ts';
import { Findings } from './plan/findings.ts';
import type { Copy, Plan } from './plan/plan.ts';

const maxParallelRequests = 16;

/**
 * Returns the plan with the findings of the dry runs added. Skips objects that were copied earlier, objects whose CRD
 * has not been copied yet, and Services, because a rejected address can be replaced.
 */
export async function withTrial(plan: Plan, target: HttpClient): Promise<Plan> {
  const findings = new Findings();
  const attempt = async ({ id, item, object }: Copy) => {
    // Use `default` if the namespace does not exist yet, because the target would reject every object in the missing
    // one.
    const isNamespaceMissing = item.namespace !== undefined && !plan.target.get(`namespaces/${item.namespace}`);
    const namespace = isNamespaceMissing ? 'default' : item.namespace;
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
      // Other failures, including policy denials, may be caused by objects that do not exist yet. The real create
      // reports them.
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
