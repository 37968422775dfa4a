/** Generates the next request of a fuzz session. */
import type { ResourceDefinition } from '../../src/api/definition.ts';
import { apiVersionOf } from '../../src/api/types.ts';
import type { FuzzCase, HttpCase, Identity } from '../types.ts';
import type { KnownObject, World } from '../world.ts';
import { anyBody, text } from './bodies.ts';
import { anyDefinition, anyPolicy, anyWebhooks, customObject } from './definitions.ts';
import { anyObject, type Json } from './objects.ts';
import { anyPatch } from './patches.ts';
import { anyHeaders, anyQuery } from './queries.ts';
import { anyRaw } from './raw.ts';
import { anyJson, anyString } from './values.ts';

export interface Planned {
  readonly request: FuzzCase;
  /** The resource that the request addresses. It is undefined for cases from `anyRaw`, `oddPath` and `virtual`. */
  readonly definition: ResourceDefinition | undefined;
}

export function nextRequest(world: World): Planned {
  const { prng } = world;
  const roll = prng.float();
  if (roll < 0.02) return { request: anyRaw(world), definition: undefined };
  if (roll < 0.05)
    return {
      request: http(world, prng.pick(['GET', 'GET', 'POST', 'HEAD', 'OPTIONS', 'DELETE', 'TRACE']), oddPath(world)),
      definition: undefined,
    };
  if (roll < 0.08) return configuration(world);
  if (roll < 0.12) return virtual(world);
  const definition = world.definition();
  if (roll < 0.4) return create(world, definition);
  const known = prng.chance(0.85) ? world.anyKnown() : undefined;
  if (roll < 0.62) return patch(world, known, definition);
  if (roll < 0.72) return update(world, known, definition);
  if (roll < 0.8) return remove(world, known, definition);
  return read(world, known, definition);
}

function http(world: World, method: string, path: string, more: Partial<HttpCase> = {}): HttpCase {
  const { prng } = world;
  const as = prng.chance(0.92) ? 'admin' : prng.pick<Identity>(['eve', 'node1', 'none']);
  const { headers = {}, ...rest } = more;
  return {
    kind: 'http',
    as,
    version: prng.chance(0.3) ? 2 : 1,
    method,
    path,
    headers: { ...anyHeaders(world), ...headers },
    ...rest,
  };
}

function segment(value: string): string {
  try {
    return encodeURIComponent(value);
  } catch {
    return '%ed%a0%80';
  }
}

export function collectionPath(definition: ResourceDefinition, namespace: string | undefined): string {
  const base =
    definition.group === '' ? `/api/${definition.version}` : `/apis/${definition.group}/${definition.version}`;
  const scope = definition.namespaced && namespace !== undefined ? `/namespaces/${segment(namespace)}` : '';
  return `${base}${scope}/${definition.resource}`;
}

function objectPath(world: World, known: KnownObject | undefined, definition: ResourceDefinition): string {
  const { prng } = world;
  const own = known?.definition ?? definition;
  const namespace = known?.object.metadata?.namespace ?? world.namespace();
  const name = prng.chance(0.03) ? anyString(prng) : (known?.object.metadata?.name ?? world.name(own));
  return `${collectionPath(own, namespace)}/${segment(name) || 'x'}`;
}

function subresourcePath(world: World, definition: ResourceDefinition): string {
  const { prng } = world;
  if (prng.chance(0.75)) return '';
  if (prng.chance(0.1)) return `/${prng.pick(['status', 'scale', 'nope', 'proxy/a/b', 'log', 'exec', ''])}`;
  return definition.subresources.length > 0 ? `/${prng.pick(definition.subresources).name}` : '/status';
}

function create(world: World, definition: ResourceDefinition): Planned {
  const { prng } = world;
  const object = objectFor(world, definition);
  const own = (object.metadata as Json | undefined)?.namespace;
  const namespace = typeof own === 'string' && prng.chance(0.95) ? own : world.namespace();
  const { contentType, body } = anyBody(prng, object, definition.schema);
  const path = collectionPath(definition, prng.chance(0.98) ? namespace : undefined);
  const request = http(world, 'POST', `${path}${anyQuery(world, 'POST')}`, { ...typed(contentType), body });
  return { request, definition };
}

function objectFor(world: World, definition: ResourceDefinition): Json {
  const { prng } = world;
  if (definition.resource === 'customresourcedefinitions' && prng.chance(0.7)) return anyDefinition(prng);
  if (definition.resource.startsWith('validatingadmissionpolic') && prng.chance(0.7)) return anyPolicy(prng);
  const object = anyObject(world, definition);
  if (definition.custom && prng.chance(0.8)) Object.assign(object, customObject(prng));
  const metadata = object.metadata as Json | undefined;
  if (typeof metadata === 'object' && metadata !== null && prng.chance(0.1)) metadata.labels = { hooked: 'yes' };
  return object;
}

function typed(contentType: string | undefined): Pick<HttpCase, 'headers'> {
  return { headers: contentType === undefined ? {} : { 'content-type': contentType } };
}

function patch(world: World, known: KnownObject | undefined, definition: ResourceDefinition): Planned {
  const { prng } = world;
  const own = known?.definition ?? definition;
  const object = (known?.object ?? objectFor(world, own)) as Json;
  const { contentType, body } = anyPatch(prng, object);
  const path = `${objectPath(world, known, definition)}${subresourcePath(world, own)}`;
  const query = anyQuery(world, 'PATCH', { patch: true });
  const request = http(world, 'PATCH', `${path}${query}`, {
    headers: { 'content-type': contentType },
    body: text(body),
  });
  return { request, definition: own };
}

function update(world: World, known: KnownObject | undefined, definition: ResourceDefinition): Planned {
  const { prng } = world;
  const own = known?.definition ?? definition;
  const object = known && prng.chance(0.7) ? (structuredClone(known.object) as Json) : objectFor(world, own);
  const changed = known && prng.chance(0.5) ? { ...objectFor(world, own), metadata: object.metadata } : object;
  const subresource = subresourcePath(world, own);
  const sent = subresource === '' || prng.chance(0.6) ? changed : (anyJson(prng) as Json);
  const { contentType, body } = anyBody(prng, sent, own.schema);
  const path = `${objectPath(world, known, definition)}${subresource}${anyQuery(world, 'PUT')}`;
  return { request: http(world, 'PUT', path, { ...typed(contentType), body }), definition: own };
}

function remove(world: World, known: KnownObject | undefined, definition: ResourceDefinition): Planned {
  const { prng } = world;
  const own = known?.definition ?? definition;
  const options = (): Json => ({
    ...(prng.chance(0.7) && {
      kind: 'DeleteOptions',
      apiVersion: prng.pick(['v1', 'meta.k8s.io/v1', own.group, apiVersionOf(own)]),
    }),
    ...(prng.chance(0.3) && { gracePeriodSeconds: prng.pick<unknown>([0, 1, -1, 'x', 1e30]) }),
    ...(prng.chance(0.3) && { propagationPolicy: prng.pick(['Background', 'Foreground', 'Orphan', 'x']) }),
    ...(prng.chance(0.1) && { orphanDependents: prng.pick<unknown>([true, false, 'x']) }),
    ...(prng.chance(0.3) && {
      preconditions: prng.pick<unknown>([
        { uid: known?.object.metadata?.uid },
        { uid: 'x' },
        { resourceVersion: '1' },
        5,
        {},
      ]),
    }),
    ...(prng.chance(0.1) && { dryRun: prng.pick<unknown>([['All'], ['x'], 'All', []]) }),
    ...(prng.chance(0.05) && { [anyString(prng)]: anyJson(prng) }),
  });
  const body = prng.chance(0.5)
    ? anyBody(prng, options(), 'io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions')
    : undefined;
  const sent = body ? { ...typed(body.contentType), body: body.body } : {};
  const collection = prng.chance(0.25);
  // Never deletes a whole collection of namespaces or RBAC objects, because the fuzz session needs them to continue.
  const whole =
    collection &&
    !['namespaces', 'clusterroles', 'clusterrolebindings', 'roles', 'rolebindings'].includes(own.resource);
  const path = whole ? collectionPath(own, world.namespace()) : objectPath(world, known, definition);
  return { request: http(world, 'DELETE', `${path}${anyQuery(world, 'DELETE')}`, sent), definition: own };
}

function read(world: World, known: KnownObject | undefined, definition: ResourceDefinition): Planned {
  const { prng } = world;
  const own = known?.definition ?? definition;
  const named = prng.chance(0.5);
  const namespace = prng.chance(0.7) ? (known?.object.metadata?.namespace ?? world.namespace()) : undefined;
  const path = named
    ? `${objectPath(world, known, definition)}${subresourcePath(world, own)}`
    : collectionPath(own, namespace);
  const method = prng.chance(0.95) ? 'GET' : prng.pick(['HEAD', 'OPTIONS', 'X', 'POST']);
  return { request: http(world, method, `${path}${anyQuery(world, 'GET')}`), definition: own };
}

/**
 * Generates a write that reconfigures the API itself: a CRD, a webhook configuration, an admission policy or a policy
 * binding.
 */
function configuration(world: World): Planned {
  const { prng } = world;
  const [resource, object] = prng.pick<() => readonly [string, Json]>([
    () => ['customresourcedefinitions', anyDefinition(prng)],
    () => {
      const webhooks = anyWebhooks(prng);
      return [`${String(webhooks.kind).toLowerCase()}s`, webhooks];
    },
    () => {
      const policy = anyPolicy(prng);
      return [
        policy.kind === 'ValidatingAdmissionPolicy'
          ? 'validatingadmissionpolicies'
          : 'validatingadmissionpolicybindings',
        policy,
      ];
    },
  ])();
  const definition = world.definitions.find((one) => one.resource === resource && one.version === 'v1')!;
  const { contentType, body } = anyBody(prng, object, definition.schema);
  if (prng.chance(0.3)) {
    const name = String((object.metadata as Json).name);
    const path = `${collectionPath(definition, undefined)}/${segment(name) || 'x'}?fieldManager=one&force=true`;
    const headers = { 'content-type': 'application/apply-patch+yaml' };
    return { request: http(world, 'PATCH', path, { headers, body: text(object) }), definition };
  }
  const path = `${collectionPath(definition, undefined)}${anyQuery(world, 'POST')}`;
  return { request: http(world, 'POST', path, { ...typed(contentType), body }), definition };
}

const virtualPaths = [
  '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews',
  '/apis/authorization.k8s.io/v1/selfsubjectrulesreviews',
  '/apis/authorization.k8s.io/v1/subjectaccessreviews',
  '/apis/authorization.k8s.io/v1/namespaces/default/localsubjectaccessreviews',
  '/apis/authentication.k8s.io/v1/tokenreviews',
  '/apis/authentication.k8s.io/v1/selfsubjectreviews',
  '/api/v1/namespaces/default/serviceaccounts/default/token',
  '/api/v1/namespaces/default/bindings',
  '/api/v1/namespaces/default/pods/a/binding',
  '/api/v1/namespaces/default/pods/a/eviction',
] as const;

/** Generates a request whose body is not stored as an object: a review, token request, binding or eviction. */
function virtual(world: World): Planned {
  const { prng } = world;
  const path = prng.pick(virtualPaths);
  const token = world.tokens.length > 0 && prng.chance(0.7) ? prng.pick(world.tokens) : anyString(prng);
  const attributes: Json = {
    verb: prng.pick(['get', '*', '', 'x']),
    group: prng.pick(['', 'apps', '*']),
    resource: prng.pick(['pods', '*', 'pods/log', '']),
    namespace: prng.pick(['default', '', 'x']),
    name: prng.pick(['', 'a']),
    ...(prng.chance(0.2) && {
      fieldSelector: prng.pick<unknown>([
        { rawSelector: 'a=b' },
        { requirements: [{ key: 'a', operator: 'In', values: ['b'] }] },
        {},
        5,
      ]),
    }),
    ...(prng.chance(0.2) && { labelSelector: prng.pick<unknown>([{ rawSelector: '(' }, { requirements: [] }, {}]) }),
  };
  const spec: Json = prng.pick<() => Json>([
    () => ({
      resourceAttributes: attributes,
      user: prng.pick(['eve', '', 'system:node:n1']),
      groups: prng.pick<unknown>([['system:nodes'], [], 'x', [null]]),
    }),
    () => ({ nonResourceAttributes: { path: prng.pick(['/version', '', '*']), verb: 'get' }, user: 'eve' }),
    () => ({ namespace: prng.pick(['default', '', 'x']) }),
    () => ({ token, audiences: prng.pick<unknown>([[], ['x'], 'x', [null]]) }),
    () => ({
      audiences: ['a'],
      expirationSeconds: prng.pick<unknown>([600, 599, -1, 1e12, 'x']),
      boundObjectRef: prng.pick<unknown>([null, { kind: 'Pod', apiVersion: 'v1', name: 'a' }, { kind: 'x' }, 5]),
    }),
    () => anyJson(prng) as Json,
  ])();
  const last = path.split('/').at(-1)!;
  const kinds: Json = {
    selfsubjectaccessreviews: 'SelfSubjectAccessReview',
    selfsubjectrulesreviews: 'SelfSubjectRulesReview',
    subjectaccessreviews: 'SubjectAccessReview',
    localsubjectaccessreviews: 'LocalSubjectAccessReview',
    tokenreviews: 'TokenReview',
    selfsubjectreviews: 'SelfSubjectReview',
    token: 'TokenRequest',
    bindings: 'Binding',
    binding: 'Binding',
    eviction: 'Eviction',
  };
  const version =
    last === 'eviction'
      ? 'policy/v1'
      : last.startsWith('binding')
        ? 'v1'
        : last === 'token'
          ? 'authentication.k8s.io/v1'
          : path.split('/').slice(2, 4).join('/');
  const object: Json = {
    kind: kinds[last],
    apiVersion: prng.chance(0.95) ? version : anyString(prng),
    ...(prng.chance(0.3) && {
      metadata: prng.pick<unknown>([{ name: 'a' }, { name: 'a', namespace: 'default' }, 5, null]),
    }),
    ...(last.startsWith('binding')
      ? { target: prng.pick<unknown>([{ kind: 'Node', name: 'n1' }, { name: 'n1' }, { kind: 'x', name: '' }, 5]) }
      : {}),
    ...(last === 'eviction' ? { deleteOptions: anyJson(prng) } : {}),
    spec,
  };
  return {
    request: http(world, 'POST', `${path}${anyQuery(world, 'POST')}`, {
      headers: { 'content-type': 'application/json' },
      body: text(object),
    }),
    definition: undefined,
  };
}

function oddPath(world: World): string {
  const { prng } = world;
  if (prng.chance(0.5)) {
    return `${prng.pick(['/', '/api', '/apis', '/api/v1', '/apis/apps', '/apis/apps/v1', '/openapi/v2', '/openapi/v3', '/openapi/v3/apis/apps/v1', '/openapi/v3/apis/fuzz.example.com/v1', '/version', '/livez?verbose', '/readyz/x', '/healthz/ping', '/metrics', '/.well-known/openid-configuration', '/openid/v1/jwks', '/apis/fuzz.example.com', '/apis/fuzz.example.com/v1', '/debug/status', '/logs', '/debug/pprof/'])}`;
  }
  const parts = [
    'api',
    'apis',
    'v1',
    'apps',
    'namespaces',
    'default',
    'pods',
    'a',
    'watch',
    'proxy',
    'status',
    '..',
    '.',
    '%2e%2e',
    '%2f',
    '%00',
    '%',
    '%zz',
    '%ff',
    'nodes',
    'n1',
    'services',
    'https:a:http',
    '{}',
    'openapi',
    'v3',
    '~',
    ';a=b',
  ];
  return `/${Array.from({ length: prng.integer(0, 8) }, () => prng.pick(parts)).join('/')}${prng.chance(0.3) ? '/' : ''}${prng.chance(0.3) ? anyQuery(world, 'GET') : ''}`;
}
