/**
 * A fast path for get, create and update of a single object, the most common calls. It follows the REST path without
 * serializing an HTTP request. Authorization, fairness, auditing and metrics are the same.
 */
import type { Http2ServerRequest } from 'node:http2';
import { fromBinary } from '@bufbuild/protobuf';
import { headerSwitch } from '../../api/header-switch.ts';
import type { KubernetesObject } from '../../api/types.ts';
import { resourcePath } from '../../client/paths.ts';
import { GetRequestSchema } from '../../gen/trimast/call/v1/call_pb.ts';
import type { CapturedBody } from '../audit/index.ts';
import type { WriteRequestOptions } from '../body.ts';
import type { KnownRequest, RequestHandler } from '../http/request-handler.ts';
import { decodeShared, type ObjectRecord } from '../object-record.ts';
import type { ResourceApi } from '../resource-api.ts';
import type { NamedTarget, Target } from '../target.ts';
import type { RequestContext } from '../types.ts';
import type { Call } from './call.ts';
import type { Method } from './methods.ts';
import { nameOf, type ObjectName } from './objects.ts';
import { bodyOf, named } from './rest-form.ts';

const subresources = new Set([undefined, 'status']);
const verbs = new Set(['get', 'create', 'update']);

export const isOfOneObject = ({ verb, subresource }: Method): boolean =>
  verbs.has(verb) && subresources.has(subresource);

/** The request data that all objects of a call share. */
export interface Asking {
  /** The gRPC request, whose headers and connection identify the caller. */
  readonly request: Http2ServerRequest;
  readonly signal: AbortSignal;
  readonly options: WriteRequestOptions;
}

export function askingOf({ request, signal, headers }: Call): Asking {
  const dryRun = headerSwitch('dry-run', headers['dry-run']);
  const userAgent = request.headers['user-agent'];
  return { request, signal, options: { dryRun, fieldManager: headers['field-manager'], userAgent } };
}

/**
 * Gets, creates or updates one object, and resolves to the resulting object as encoded by `answerOf`.
 *
 * @throws ApiError
 */
export async function carryOutOne(
  api: ResourceApi,
  requests: Pick<RequestHandler, 'perform'>,
  method: Method,
  message: Uint8Array,
  { request, signal, options }: Asking,
  warn: (text: string) => void,
  answerOf: (object: KubernetesObject) => Uint8Array,
): Promise<Uint8Array> {
  const { definition, subresource } = method;
  const { group, version, resource, namespaced, deprecation } = definition;
  const verb = method.verb === 'create-many' ? 'create' : method.verb;
  const get = verb === 'get' ? named(fromBinary(GetRequestSchema, message)) : undefined;
  const key: ObjectName = get ?? (verb === 'create' ? nameOf(message) : named(nameOf(message)));
  const namespace = (namespaced && key.namespace) || undefined;
  const name = verb === 'create' ? undefined : key.name;
  const place = { resource: { group, version, resource }, subresource, namespace, name };
  const path = resourcePath(definition, namespace, name, subresource);
  const asked: KnownRequest = {
    info: { kind: 'resource', verb, ...place, rest: '', path },
    signal,
    warn,
    dryRun: options.dryRun === true,
  };
  const write = (context: RequestContext, target: Target, sent: CapturedBody) => {
    const body = { ...sent, fieldValidation: 'Warn' } as const;
    return verb === 'create'
      ? api.create(context, target, body, options)
      : api.update(context, target as NamedTarget, body, options);
  };
  return requests.perform(request, asked, async (context, trail) => {
    if (deprecation !== undefined) warn(deprecation);
    let record: ObjectRecord;
    if (get)
      record = await api.get(context, place as NamedTarget, { resourceVersion: get.resourceVersion || undefined });
    else {
      const sent = bodyOf(method, message);
      trail?.requestBody({ bytes: sent.body, contentType: sent.contentType });
      record = await write(context, place, { bytes: sent.body, contentType: sent.contentType });
    }
    const object = decodeShared(record);
    if (trail?.wantsResponse)
      trail.responseBody(200, { bytes: Buffer.from(JSON.stringify(object)), contentType: 'application/json' });
    return answerOf(object);
  });
}
