/**
 * POST to `serviceaccounts/NAME/token` (TokenRequest): issues a token for the account, with audiences, an expiry and
 * optionally a bound object.
 */

import type { FieldError } from '../../api/definition.ts';
import type { BoundObjectReference, TokenRequest } from '../../api/generated/types/authentication-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { fieldInvalid, invalid } from '../../api/meta/field-error.ts';
import { ApiError } from '../../api/status.ts';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { admissionRequest } from '../admission/request.ts';
import type { BoundObject, ServiceAccountTokens } from '../authentication/service-account-tokens.ts';
import type { Body } from '../body.ts';
import type { ApiCore } from '../core.ts';
import { decodeObject } from '../decode-object.ts';
import { conflict, notFound } from '../errors.ts';
import { objectKey } from '../keys.ts';
import { decodeLean, recordOf } from '../object-record.ts';
import { linearizableTimeoutMs } from '../resource-version.ts';
import { withStoreErrors } from '../store-errors.ts';
import { authorize, type NamedTarget, resolve } from '../target.ts';
import type { RequestContext } from '../types.ts';

export const tokenRequestKind = {
  group: 'authentication.k8s.io',
  version: 'v1',
  kind: 'TokenRequest',
  schema: 'io.k8s.api.authentication.v1.TokenRequest',
} as const;

const defaultSeconds = 3_600;
const minSeconds = 600;
const maxSeconds = 2 ** 32;
/**
 * The lifetime in seconds that is requested for a pod's default token. Such tokens may stay valid beyond the expiry
 * that is reported to clients.
 */
const podTokenSeconds = 3_607;
const extendedSeconds = 365 * 24 * 3_600;

const bindable = { Pod: resources.pods, Secret: resources.secrets, Node: resources.nodes } as const;

export async function requestToken(
  core: ApiCore,
  tokens: ServiceAccountTokens | undefined,
  context: RequestContext,
  target: NamedTarget,
  body: Body,
  mayExtend = true,
): Promise<TokenRequest> {
  const definition = resolve(core, target, 'create');
  await authorize(core, context, target, 'create');
  const request = decodeObject(core, tokenRequestKind, body, context) as KubernetesObject & TokenRequest;
  if (!tokens) throw new ApiError('ServiceUnavailable', 'this server has no key for signing service account tokens');
  if (request.metadata?.name && request.metadata.name !== target.name)
    throw new ApiError('BadRequest', 'name in URL does not match name in TokenRequest object');
  const { audiences = [], expirationSeconds = defaultSeconds, boundObjectRef } = request.spec ?? {};
  const errors = validate(expirationSeconds, audiences);
  if (errors.length > 0) throw invalid(tokenRequestKind, request.metadata?.name ?? '', errors);
  const { subresource, namespace, name } = target;
  const admission = admissionRequest(context, {
    operation: 'CREATE',
    definition,
    subresource,
    namespace,
    name,
    dryRun: false,
    object: request,
    kind: tokenRequestKind,
  });
  if (!isPodHere(core, target.namespace, boundObjectRef))
    await withStoreErrors(() => core.store.linearizable({ signal: context.signal, timeoutMs: linearizableTimeoutMs }));
  await core.admission.mutate(admission);
  await core.admission.validate(admission);
  const find = (resource: (typeof bindable)[keyof typeof bindable], namespace: string | undefined, name: string) => {
    const item = core.store.get(objectKey(resource, namespace, name));
    if (!item) throw notFound(resource, name);
    return decodeLean(recordOf(item));
  };
  const account = find(resources.serviceAccounts as never, target.namespace, target.name);
  const [wantedUid, accountUid] = [request.metadata?.uid, account.metadata?.uid];
  if (wantedUid && wantedUid !== accountUid) {
    const why = `the UID in the token request (${wantedUid}) does not match the UID of the service account (${accountUid})`;
    throw conflict({ group: tokenRequestKind.group, resource: tokenRequestKind.kind }, name, why);
  }
  const bound: { pod?: BoundObject; secret?: BoundObject; node?: BoundObject } = {};
  if (boundObjectRef) {
    const { kind = '', name = '', uid } = boundObjectRef;
    const resource = bindable[kind as keyof typeof bindable];
    if (!resource || (boundObjectRef.apiVersion ?? 'v1') !== 'v1') {
      throw new ApiError('BadRequest', `cannot bind token for serviceaccount to object of type ${kind}`);
    }
    const object = find(resource, kind === 'Node' ? undefined : target.namespace, name);
    if (uid && uid !== object.metadata?.uid) {
      const why = `the UID in the bound object reference (${uid}) does not match the UID in record. The object might have been deleted and then recreated`;
      throw conflict({ group: '', resource: resource.resource }, name, why);
    }
    const reference = { name, uid: object.metadata!.uid! };
    if (kind === 'Pod') bindToPod(core, object as Pod, target, bound, reference);
    else if (kind === 'Secret') bound.secret = reference;
    else bound.node = reference;
  }
  const audience = audiences.length > 0 ? audiences : [tokens.issuer];
  const extended =
    mayExtend &&
    expirationSeconds === podTokenSeconds &&
    audience.length === 1 &&
    audience[0] === tokens.issuer &&
    bound.pod;
  const issued = await tokens.issue({
    namespace: target.namespace!,
    account: { name: target.name, uid: account.metadata!.uid! },
    audiences: audience,
    expirationSeconds: extended ? extendedSeconds : expirationSeconds,
    ...(extended && { warnAfterSeconds: expirationSeconds }),
    ...bound,
  });
  // For an extended token, reports the requested expiry, so that the client keeps refreshing the token.
  const told = extended ? core.clock.nowMs() + expirationSeconds * 1_000 : issued.expiresMs;
  return {
    ...request,
    kind: tokenRequestKind.kind,
    apiVersion: 'authentication.k8s.io/v1',
    metadata: {
      name: target.name,
      namespace: target.namespace,
      creationTimestamp: new Date(core.clock.nowMs()).toISOString().replace(/\.\d+Z$/, 'Z'),
    },
    spec: { audiences: [...audience], expirationSeconds, ...(boundObjectRef && { boundObjectRef }) },
    status: { token: issued.token, expirationTimestamp: new Date(told).toISOString().replace(/\.\d+Z$/, 'Z') },
  } satisfies TokenRequest & { kind: string; apiVersion: string };
}

/**
 * Whether this replica has the pod with exactly that UID. If so, it also has the account that the pod was admitted
 * with, and no linearizable read is needed. If the pod was deleted meanwhile, the token is invalid anyway.
 */
function isPodHere(core: ApiCore, namespace: string | undefined, reference: BoundObjectReference | undefined): boolean {
  if (reference?.kind !== 'Pod' || !reference.uid) return false;
  const item = core.store.get(objectKey(resources.pods, namespace, reference.name ?? ''));
  return item !== undefined && decodeLean(recordOf(item)).metadata?.uid === reference.uid;
}

function bindToPod(
  core: ApiCore,
  pod: Pod,
  target: NamedTarget,
  bound: { pod?: BoundObject; node?: BoundObject },
  reference: BoundObject,
): void {
  if (pod.spec?.serviceAccountName !== target.name) {
    throw new ApiError(
      'BadRequest',
      `cannot bind token for serviceaccount "${target.name}" to pod running with different serviceaccount name.`,
    );
  }
  bound.pod = reference;
  const nodeName = pod.spec?.nodeName;
  const node = nodeName && core.store.get(objectKey(resources.nodes, undefined, nodeName));
  if (nodeName && node) bound.node = { name: nodeName, uid: decodeLean(recordOf(node)).metadata?.uid ?? '' };
}

function validate(seconds: number, audiences: readonly string[]): FieldError[] {
  const errors: FieldError[] = [];
  const at = 'spec.expirationSeconds';
  if (seconds < minSeconds) errors.push(fieldInvalid(at, seconds, 'may not specify a duration less than 10 minutes'));
  if (seconds > maxSeconds)
    errors.push(fieldInvalid(at, seconds, 'may not specify a duration larger than 2^32 seconds'));
  audiences.forEach((audience, index) => {
    if (audience === '') errors.push(fieldInvalid(`spec.audiences[${index}]`, audience, 'must not be empty'));
  });
  return errors;
}
