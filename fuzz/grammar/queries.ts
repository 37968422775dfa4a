/**
 * Generates query strings and headers: options of lists, writes and deletions, selectors, tokens and content
 * negotiation.
 */
import type { World } from '../world.ts';
import { anyString, strings } from './values.ts';

const labelSelectors = [
  'a=b',
  'a==b,c!=d',
  'a in (b,c)',
  'a notin (b),!c',
  'a',
  '!a',
  'a in (',
  'a in ()',
  '=',
  ',',
  'a=b,',
  'a>1',
  'a<x',
  'x/y/z=1',
  'a=b c',
  'a in (b))',
  '(',
  `${'a'.repeat(64)}=b`,
  'a in (b),'.repeat(500),
];

const fieldSelectors = [
  'metadata.name=a',
  'metadata.name!=a',
  'metadata.namespace=default',
  'metadata.name',
  'spec.nodeName=n1',
  'status.phase=Running,status.phase!=Failed',
  'spec.x=1',
  'metadata.name=a\\,b',
  'metadata.name=a\\',
  '=',
  ',,',
  'involvedObject.uid=1',
  '__proto__=1',
  'metadata.name=a,'.repeat(500),
];

export function anyQuery(world: World, method: string, hint: { patch?: boolean } = {}): string {
  const { prng } = world;
  const query = new URLSearchParams();
  const maybe = (chance: number, key: string, value: () => string) => {
    if (prng.chance(chance)) query.append(key, value());
  };
  const integer = () => prng.pick(['0', '1', '2', '-1', '500', 'x', '', '1e3', '9223372036854775808', '0x10', ' 1']);
  const flag = () => prng.pick(['true', 'false', '1', '', 'x', 'True']);
  const revision = () => {
    if (prng.chance(0.5)) return String(world.revision);
    // Rarely picks a future revision, because the server delays its response while it waits for that revision.
    if (prng.chance(0.03)) return prng.pick(['999999999999', String(world.revision + 1)]);
    return prng.pick(['0', '', '1', '-1', 'x', '1.5', '0x1', '18446744073709551616']);
  };
  if (method === 'GET' || method === 'HEAD' || method === 'DELETE') {
    maybe(0.12, 'labelSelector', () => (prng.chance(0.8) ? prng.pick(labelSelectors) : anyString(prng)));
    maybe(0.12, 'fieldSelector', () => (prng.chance(0.8) ? prng.pick(fieldSelectors) : anyString(prng)));
    maybe(0.2, 'limit', integer);
    maybe(0.12, 'continue', () => continueToken(world));
    maybe(0.2, 'resourceVersion', revision);
    maybe(0.12, 'resourceVersionMatch', () => prng.pick(['Exact', 'NotOlderThan', '', 'x']));
    maybe(0.1, 'watch', flag);
    maybe(0.06, 'sendInitialEvents', flag);
    maybe(0.06, 'allowWatchBookmarks', flag);
    maybe(0.1, 'timeoutSeconds', () => prng.pick(['0', '1', '-1', 'x', '99999999999']));
    maybe(0.06, 'includeObject', () => prng.pick(['None', 'Metadata', 'Object', 'x', '']));
    maybe(0.04, 'pretty', flag);
  }
  if (method === 'DELETE') {
    maybe(0.2, 'gracePeriodSeconds', integer);
    maybe(0.2, 'propagationPolicy', () => prng.pick(['Background', 'Foreground', 'Orphan', 'x', '']));
    maybe(0.1, 'orphanDependents', flag);
  }
  if (method !== 'GET' && method !== 'HEAD') {
    maybe(0.12, 'dryRun', () => (prng.chance(0.9) ? 'All' : prng.pick(['x', '', 'all'])));
    maybe(0.2, 'fieldValidation', () =>
      prng.chance(0.9) ? prng.pick(['Warn', 'Ignore', 'Strict']) : prng.pick(['x', '']),
    );
    maybe(hint.patch ? 0.85 : 0.2, 'fieldManager', () =>
      prng.chance(0.85) ? prng.pick(['one', 'two', 'kubectl']) : anyString(prng),
    );
    maybe(hint.patch ? 0.4 : 0.02, 'force', () => prng.pick(['true', 'true', 'false', 'x', '']));
  }
  if (prng.chance(0.02)) query.append(anyString(prng), anyString(prng));
  if (prng.chance(0.01)) return `?${prng.pick(['%', '%zz', '&&&', '=', 'limit=%ff', 'a=%00', 'labelSelector=%c0%ae'])}`;
  const text = query.toString();
  return text === '' ? '' : `?${text}`;
}

function continueToken(world: World): string {
  const { prng } = world;
  if (world.continues.length > 0 && prng.chance(0.6)) {
    const token = prng.pick(world.continues);
    if (prng.chance(0.5)) return token;
    const at = prng.integer(0, token.length - 1);
    return token.slice(0, at) + prng.pick(['A', '_', '=', '']) + token.slice(at + 1);
  }
  const made = prng.pick([
    '{"v":"meta.k8s.io/v1","rv":1,"start":"a"}',
    '{"v":"meta.k8s.io/v1","rv":-1,"start":"../../secrets/x"}',
    '{"v":"meta.k8s.io/v1","rv":0,"start":""}',
    '{"v":"x"}',
    '[]',
    'null',
    '{"v":"meta.k8s.io/v1","rv":"x","start":5}',
    '{"rv":9007199254740993}',
  ]);
  return prng.chance(0.8) ? Buffer.from(made).toString('base64url') : anyString(prng);
}

/**
 * The number of leading entries in {@link accepts} that are picked most often, because the server usually supports
 * them.
 */
const soundAccepts = 10;

const accepts = [
  'application/json',
  '*/*',
  'application/*',
  'application/yaml',
  'application/vnd.kubernetes.protobuf',
  'application/vnd.kubernetes.protobuf;as=PartialObjectMetadata;v=v1;g=meta.k8s.io',
  'application/vnd.kubernetes.protobuf, application/json',
  'application/json;as=Table;v=v1;g=meta.k8s.io,application/json',
  'application/json;as=Table;v=v1;g=meta.k8s.io',
  'application/json;as=Table;v=v1beta1;g=meta.k8s.io',
  'application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io',
  'application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io',
  'application/vnd.kubernetes.protobuf;as=Table;v=v1;g=meta.k8s.io',
  'application/vnd.kubernetes.protobuf;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io',
  'application/yaml;as=Table;v=v1;g=meta.k8s.io',
  'application/cbor',
  'application/json;stream=watch',
  'application/json;as=APIGroupDiscoveryList;v=v2;g=apidiscovery.k8s.io',
  'application/com.github.proto-openapi.spec.v2@v1.0+protobuf',
  'text/html',
  'x',
  ';;;',
  'application/json;q=x',
  '',
];

export function anyHeaders(world: World): Record<string, string> {
  const { prng } = world;
  const headers: Record<string, string> = {};
  if (prng.chance(0.4)) headers.accept = prng.pick(prng.chance(0.7) ? accepts.slice(0, soundAccepts) : accepts);
  if (prng.chance(0.1)) headers['accept-encoding'] = prng.pick(['gzip', 'gzip, deflate', 'br', 'identity', '*', 'x']);
  if (prng.chance(0.05)) headers.authorization = anyAuthorization(world);
  if (prng.chance(0.05)) {
    headers['impersonate-user'] = prng.pick([
      'eve',
      'system:anonymous',
      'system:serviceaccount:default:default',
      '',
      'ä%ff',
    ]);
    if (prng.chance(0.4)) headers['impersonate-group'] = prng.pick(['system:masters', 'x', '']);
    if (prng.chance(0.2)) headers['impersonate-uid'] = 'u';
    if (prng.chance(0.2))
      headers[prng.pick(['impersonate-extra-a', 'impersonate-extra-', 'impersonate-extra-%zz', 'impersonate-x'])] = 'v';
    if (prng.chance(0.2)) delete headers['impersonate-user'];
  }
  if (prng.chance(0.02)) headers['if-none-match'] = prng.pick(['"x"', '*', '']);
  if (prng.chance(0.02)) headers['audit-id'] = prng.pick(['a', 'x'.repeat(300), '{}', '']);
  if (prng.chance(0.02)) headers.traceparent = prng.pick(['x', `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`, '']);
  if (prng.chance(0.02)) headers['user-agent'] = prng.pick(['', '/', 'x'.repeat(300), 'kubectl/v1.35']);
  if (prng.chance(0.01)) headers['content-encoding'] = prng.pick(['gzip', 'deflate', 'x']);
  return headers;
}

function anyAuthorization(world: World): string {
  const { prng } = world;
  if (world.tokens.length > 0 && prng.chance(0.6)) {
    const token = prng.pick(world.tokens);
    if (prng.chance(0.5)) return `Bearer ${token}`;
    const at = prng.integer(0, token.length - 1);
    return `Bearer ${token.slice(0, at)}${prng.pick(['A', '.', '', '_'])}${token.slice(at + 1)}`;
  }
  const part = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url');
  return prng.pick([
    'Bearer x',
    'Bearer ',
    'Bearer',
    'Basic YTpi',
    'Bearer abcdef.0123456789abcdef',
    `Bearer ${part({ alg: 'none' })}.${part({ sub: 'system:serviceaccount:default:default' })}.`,
    `Bearer ${part({ alg: 'RS256', kid: 'x' })}.${part({ iss: 'https://kubernetes.default.svc.cluster.local' })}.AAAA`,
    'Bearer ..',
    `Bearer ${'x'.repeat(8000)}`,
    'bearer a b',
  ]);
}

export const bodyTypes = [
  'application/json',
  'application/json; charset=utf-8',
  'application/yaml',
  'application/vnd.kubernetes.protobuf',
  'application/cbor',
  'text/plain',
  'application/x-www-form-urlencoded',
  'x',
  ';',
  '',
] as const;

export const odd = strings;
