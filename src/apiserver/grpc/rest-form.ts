/** Translates a gRPC call into a REST method, path, query and body. */
import { fromBinary } from '@bufbuild/protobuf';
import { decodeProtobuf } from '../../api/codec/protobuf/decode.ts';
import { asksForDryRun, headerSwitch } from '../../api/header-switch.ts';
import { builtInSchemas } from '../../api/schema/schema.ts';
import { ApiError } from '../../api/status.ts';
import { apiVersionOf } from '../../api/types.ts';
import { listQuery, resourcePath } from '../../client/paths.ts';
import {
  DeleteRequestSchema,
  GetRequestSchema,
  ListRequestSchema,
  LogRequestSchema,
  PatchRequestSchema,
  PatchType,
  PropagationPolicy,
  WatchRequestSchema,
} from '../../gen/trimast/call/v1/call_pb.ts';
import { assert } from '../../lib/assert.ts';
import type { Method } from './methods.ts';
import { inEnvelope, nameOf } from './objects.ts';
import type { RestRequestOptions } from './rest-exchange.ts';
import { setZeroFields } from './zero-fields.ts';

export const protobufType = 'application/vnd.kubernetes.protobuf';
const maxPageSize = 500;

const patchTypes: Readonly<Partial<Record<PatchType, string>>> = {
  [PatchType.JSON]: 'application/json-patch+json',
  [PatchType.MERGE]: 'application/merge-patch+json',
  [PatchType.STRATEGIC]: 'application/strategic-merge-patch+json',
  [PatchType.APPLY]: 'application/apply-patch+yaml',
};

const propagationPolicies: Readonly<Partial<Record<PropagationPolicy, string>>> = {
  [PropagationPolicy.BACKGROUND]: 'Background',
  [PropagationPolicy.FOREGROUND]: 'Foreground',
  [PropagationPolicy.ORPHAN]: 'Orphan',
};

/** The options of a write, which gRPC calls send as headers. */
export type WriteHeaders = {
  readonly 'field-manager'?: string | undefined;
  readonly 'dry-run'?: string | undefined;
  readonly force?: string | undefined;
  readonly 'zero-fields'?: string | undefined;
};

/**
 * Rejects invalid values of `force` and `dry-run`, and `dry-run` or `zero-fields` on a method that does not support it,
 * because ignoring such a header could destroy data. The headers of read calls are not checked.
 *
 * @throws ApiError BadRequest
 */
export function checkHeaders({ verb, name }: Method, headers: WriteHeaders): void {
  if (verb === 'get' || verb === 'list' || verb === 'watch' || verb === 'log') return;
  headerSwitch('force', headers.force);
  if (asksForDryRun(headers) && (verb === 'process' || verb === 'port'))
    throw new ApiError('BadRequest', `the dry-run header is not supported by ${name}`);
  if (headers['zero-fields'] !== undefined && verb !== 'apply')
    throw new ApiError('BadRequest', `the zero-fields header is supported only by Apply methods, not by ${name}`);
}

/**
 * Returns the REST request for a gRPC call. `page` is the continue token of a list.
 *
 * @throws ApiError BadRequest
 */
export function restForm(
  method: Method,
  request: Uint8Array,
  headers: WriteHeaders = {},
  page?: string,
): RestRequestOptions {
  const { definition, verb, subresource } = method;
  const at = (
    httpMethod: string,
    key: { namespace?: string; name?: string },
    query: URLSearchParams,
    sub = subresource,
  ) => {
    const path = resourcePath(definition, definition.namespaced ? key.namespace : undefined, key.name, sub);
    return { method: httpMethod, url: query.size > 0 ? `${path}?${query}` : path, accept: protobufType };
  };
  switch (verb) {
    case 'get': {
      const key = named(fromBinary(GetRequestSchema, request));
      return at('GET', key, listQuery({ resourceVersion: key.resourceVersion }));
    }
    case 'list': {
      const { namespace, pageSize, ...selection } = fromBinary(ListRequestSchema, request);
      const limit = pageSize > 0 ? Math.min(pageSize, maxPageSize) : maxPageSize;
      // A continue token already contains the revision.
      const resourceVersion = page ? '' : selection.resourceVersion;
      return at('GET', { namespace }, listQuery({ ...selection, resourceVersion, limit, continue: page }));
    }
    case 'watch': {
      const { namespace, ...selection } = fromBinary(WatchRequestSchema, request);
      const query = listQuery(selection);
      query.set('watch', 'true');
      query.set('allowWatchBookmarks', 'true');
      if (selection.resourceVersion === '') {
        query.set('sendInitialEvents', 'true');
        query.set('resourceVersionMatch', 'NotOlderThan');
      }
      return at('GET', { namespace }, query);
    }
    case 'create': {
      const { namespace } = nameOf(request);
      return { ...at('POST', { namespace }, writeQuery(headers)), ...bodyOf(method, request) };
    }
    case 'update':
      return { ...at('PUT', named(nameOf(request)), writeQuery(headers)), ...bodyOf(method, request) };
    case 'act':
      return { ...at('POST', named(nameOf(request)), writeQuery(headers)), ...bodyOf(method, request) };
    case 'apply': {
      const object = decodeProtobuf(builtInSchemas(), bodyOf(method, request).body);
      const zeroFields = headers['zero-fields'];
      if (zeroFields !== undefined) setZeroFields(definition.schema, object, zeroFields);
      const body = Buffer.from(JSON.stringify(object));
      return {
        ...at('PATCH', named(nameOf(request)), writeQuery(headers)),
        body,
        contentType: 'application/apply-patch+yaml',
      };
    }
    case 'patch': {
      const key = named(fromBinary(PatchRequestSchema, request));
      const contentType = patchTypes[key.type];
      if (!contentType) throw new ApiError('BadRequest', 'type: must be JSON, MERGE, STRATEGIC or APPLY');
      const body = Buffer.from(key.patch);
      return { ...at('PATCH', key, writeQuery(headers), key.subresource || undefined), body, contentType };
    }
    case 'delete': {
      const key = named(fromBinary(DeleteRequestSchema, request));
      const query = writeQuery(headers);
      if (key.gracePeriodSeconds !== undefined) query.set('gracePeriodSeconds', String(key.gracePeriodSeconds));
      const policy = propagationPolicies[key.propagationPolicy];
      if (policy) query.set('propagationPolicy', policy);
      else if (key.propagationPolicy !== PropagationPolicy.UNSPECIFIED)
        throw new ApiError('BadRequest', `propagation_policy: Unsupported value: ${key.propagationPolicy}`);
      const { uid, resourceVersion } = key;
      if (uid === '' && resourceVersion === '') return at('DELETE', key, query);
      const preconditions = { ...(uid !== '' && { uid }), ...(resourceVersion !== '' && { resourceVersion }) };
      const body = Buffer.from(JSON.stringify({ apiVersion: 'v1', kind: 'DeleteOptions', preconditions }));
      return { ...at('DELETE', key, query), body, contentType: 'application/json' };
    }
    case 'log': {
      const key = named(fromBinary(LogRequestSchema, request));
      const query = new URLSearchParams();
      if (key.container) query.set('container', key.container);
      for (const flag of ['follow', 'previous', 'timestamps'] as const) if (key[flag]) query.set(flag, 'true');
      if (key.tailLines !== undefined) query.set('tailLines', String(key.tailLines));
      if (key.sinceSeconds !== undefined) query.set('sinceSeconds', String(key.sinceSeconds));
      return { ...at('GET', key, query), accept: '*/*' };
    }
    case 'create-many':
    case 'process':
    case 'port':
      assert(false, 'a bidirectional stream has no REST equivalent');
  }
}

/** Requires a name, because the path would otherwise address the whole collection. */
export function named<T extends { readonly name: string }>(key: T): T {
  if (key.name === '') throw new ApiError('BadRequest', 'name: Required value');
  return key;
}

function writeQuery(headers: WriteHeaders): URLSearchParams {
  const query = new URLSearchParams();
  if (headers['field-manager']) query.set('fieldManager', headers['field-manager']);
  if (headerSwitch('dry-run', headers['dry-run'])) query.set('dryRun', 'All');
  if (headerSwitch('force', headers.force)) query.set('force', 'true');
  return query;
}

export function bodyOf({ definition, sends = definition.schema }: Method, object: Uint8Array) {
  const kind = sends.slice(sends.lastIndexOf('.') + 1);
  const apiVersion = sends === definition.schema ? apiVersionOf(definition) : apiVersionOfSchema(sends);
  return { body: inEnvelope(apiVersion, kind, object), contentType: protobufType };
}

/**
 * Derives the apiVersion from a schema name. Works only for groups without a domain, such as those of Scale and
 * Eviction.
 */
function apiVersionOfSchema(schema: string): string {
  const [, version = '', group = ''] = schema.split('.').reverse();
  return group === 'core' ? version : `${group}/${version}`;
}
