/**
 * Calls mutating webhooks in order, each with the result of the previous ones. If one changes the object, all mutating
 * plugins run a second time. That round calls only the webhooks with `IfNeeded` that ran before the change.
 */
import { randomUUID } from 'node:crypto';
import type { KindRegistry } from '../../../api/definition.ts';
import type { MutatingWebhook } from '../../../api/generated/types/admissionregistration-v1.ts';
import { applyJsonPatch } from '../../../api/patch/json-patch.ts';
import type { SchemaSet } from '../../../api/schema/schema.ts';
import { ApiError } from '../../../api/status.ts';
import type { KubernetesObject } from '../../../api/types.ts';
import type { Authorizer } from '../../types.ts';
import { decodeChanged, putBack } from '../changed-object.ts';
import { isExempt } from '../matching/rules.ts';
import { selected } from '../matching/selectors.ts';
import { viewAs } from '../matching/versions.ts';
import { Reinvocations, type Round } from '../reinvocation.ts';
import { deriveFrom, type ReadStore } from '../stored-objects.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../types.ts';
import { CallFailure, callHook, failedClosed, isOfInterest } from './call-hook.ts';
import type { WebhookClient } from './client.ts';
import { HookSet, hooksOf, type Invocation } from './hooks.ts';

const configurations = { group: 'admissionregistration.k8s.io', resource: 'mutatingwebhookconfigurations' };
const patchAnnotation = 'patch.webhook.admission.k8s.io';
const mutationAnnotation = 'mutation.webhook.admission.k8s.io';

export interface WebhookOptions {
  readonly store: ReadStore;
  readonly registry: KindRegistry;
  readonly schemas: SchemaSet;
  readonly authorizer: Authorizer;
  readonly client: WebhookClient;
}

export function mutatingWebhooks(options: WebhookOptions): AdmissionPlugin {
  const { store, registry } = options;
  const hooks = deriveFrom(
    store,
    [configurations],
    (found = []) => new HookSet(hooksOf(found), () => registry.definitions),
  );
  const reinvocations = new Reinvocations();
  return {
    name: 'MutatingAdmissionWebhook',
    handles: ({ definition }) => !isExempt(definition),
    treatsAlike: (request) => hooks.current.for(request).length === 0,
    mutate(request) {
      const invocations = hooks.current.for(request);
      if (invocations.length === 0) return undefined;
      return dispatch(options, request, invocations, reinvocations.enter(request));
    },
  };
}

async function dispatch(
  options: WebhookOptions,
  request: AdmissionRequest,
  invocations: readonly Invocation[],
  round: Round,
): Promise<void> {
  for (const invocation of invocations) {
    const { hook } = invocation;
    if (!selected(options.store, hook.selectors, request)) continue;
    if (hook.conditions && !(await isOfInterest(hook.conditions, request, invocation, options))) continue;
    if (!round.isDue(hook.id)) continue;
    const changed = await callOne(options, request, invocation, round.index);
    const wantsMore = (hook.webhook as MutatingWebhook).reinvocationPolicy === 'IfNeeded';
    round.asked(hook.id, { changed, wantsMore });
  }
  round.leave();
}

/** Returns whether the webhook changed the object. */
async function callOne(
  { client, schemas }: WebhookOptions,
  request: AdmissionRequest,
  invocation: Invocation,
  round: number,
): Promise<boolean> {
  const { webhook, configuration, index } = invocation.hook;
  const annotate = (prefix: string, value: object) =>
    request.annotate?.(
      `${prefix}/round_${round}_index_${index}`,
      JSON.stringify({ configuration, webhook: webhook.name, ...value }),
    );
  try {
    const startedMs = performance.now();
    const { patch } = await callHook(client, invocation, request, true, randomUUID()).finally(() => {
      if (request.elsewhere) request.elsewhere.ms += performance.now() - startedMs;
    });
    const changed = patch !== undefined && patch.length > 0 && (await applyPatch(schemas, request, invocation, patch));
    if (patch?.length) annotate(patchAnnotation, { patch, patchType: 'JSONPatch' });
    annotate(mutationAnnotation, { mutated: changed });
    return changed;
  } catch (error) {
    if (!(error instanceof CallFailure)) throw error;
    if (webhook.failurePolicy !== 'Ignore') throw failedClosed(error);
    request.annotate?.(`failed-open.${mutationAnnotation}/round_${round}_index_${index}`, webhook.name);
    if (request.signal?.aborted) throw new ApiError('Timeout', 'request did not complete within requested timeout');
    return false;
  }
}

async function applyPatch(
  schemas: SchemaSet,
  request: AdmissionRequest,
  { hook, as }: Invocation,
  patch: readonly unknown[],
): Promise<boolean> {
  const name = JSON.stringify(hook.webhook.name);
  const internal = (why: string, cause?: unknown) =>
    new ApiError('InternalError', `Internal error occurred: ${why}`, { causes: [{ message: why }] }, { cause });
  if (!request.object) {
    throw internal(
      `admission webhook ${name} attempted to modify the object, which is not supported for this operation`,
    );
  }
  let patched: KubernetesObject;
  try {
    const { object: served } = await viewAs(request, as);
    patched = decodeChanged(schemas, request, as, applyJsonPatch(served, patch));
  } catch (error) {
    throw internal((error as Error).message, error);
  }
  return putBack(request, as, patched);
}
