/**
 * Converts a request's objects to the version that a webhook or policy matches. Custom resources may need a conversion
 * webhook.
 */
import type { ResourceDefinition } from '../../../api/definition.ts';
import { apiVersionOf, type KubernetesObject } from '../../../api/types.ts';
import type { AdmissionRequest } from '../types.ts';
import { servedForm } from '../webhooks/review.ts';

export interface View {
  readonly object: KubernetesObject | undefined;
  readonly oldObject: KubernetesObject | undefined;
}

/** @throws ApiError if a conversion fails */
export async function viewAs(request: AdmissionRequest, as: ResourceDefinition): Promise<View> {
  const { object, oldObject } = request;
  return { object: await shown(request, object, as), oldObject: await shown(request, oldObject, as) };
}

/** Whether {@link viewAs} may call a conversion webhook, in which case the caller must convert in advance. */
export function needsConversion({ definition, kind }: AdmissionRequest, as: ResourceDefinition): boolean {
  return as !== definition && as.custom?.convert !== undefined && kind === undefined;
}

async function shown(
  request: AdmissionRequest,
  object: KubernetesObject | undefined,
  as: ResourceDefinition,
): Promise<KubernetesObject | undefined> {
  if (!object || !needsConversion(request, as)) return servedForm(request, object, as);
  return converted(object, as);
}

/**
 * Converts a custom resource to the version of `to`. It may return `object` itself.
 *
 * @throws ApiError if the conversion fails
 */
export async function converted(object: KubernetesObject, to: ResourceDefinition): Promise<KubernetesObject> {
  const apiVersion = apiVersionOf(to);
  if (!to.custom || object.apiVersion === apiVersion) return object;
  if (!to.custom.convert) return { ...object, apiVersion };
  const [result] = await to.custom.convert([structuredClone(object)], apiVersion);
  return result!;
}
