/** The gRPC methods of each kind and their REST equivalents. The `.proto` files are generated from this table. */
import { hasProtobufForm } from '../../api/codec/protobuf/messages.ts';
import type { ResourceDefinition } from '../../api/definition.ts';
import { messageOf, pluralOf, serviceOf } from '../../api/grpc-names.ts';

export type Verb =
  | 'get'
  | 'list'
  | 'watch'
  | 'create'
  /** Creates a stream of objects, with one response for each. */
  | 'create-many'
  | 'update'
  | 'patch'
  | 'apply'
  | 'delete'
  /** An action on the object, such as an eviction. */
  | 'act'
  | 'log'
  /** Exec or attach, streaming in both directions. */
  | 'process'
  /** A connection to a port. */
  | 'port';

export interface Method {
  /** The gRPC path, `/SERVICE/NAME`. */
  readonly path: string;
  readonly service: string;
  readonly name: string;
  readonly verb: Verb;
  readonly definition: ResourceDefinition;
  readonly subresource?: string | undefined;
  /** The schema of the object that the client sends. If absent, the client sends `request`. */
  readonly sends?: string | undefined;
  /** The name of the request message in `trimast.call.v1`. Absent if `sends` is set. */
  readonly request?: string | undefined;
  /** The full name of the response message. */
  readonly response: string;
  /** Whether the server streams responses. */
  readonly streams: boolean;
  /** Whether the client streams requests. */
  readonly takesMany: boolean;
  readonly says: string;
}

export const requests = 'trimast.call.v1';
const process = {
  verb: 'process',
  request: 'ProcessInput',
  response: `${requests}.ProcessOutput`,
  streams: true,
  takesMany: true,
} as const;
const scale = 'io.k8s.api.autoscaling.v1.Scale';

interface Shape {
  readonly verb: Verb;
  readonly subresource?: string;
  readonly sends?: string;
  readonly request?: string;
  readonly response?: string;
  readonly streams?: boolean;
  readonly takesMany?: boolean;
  readonly says: string;
}

export function methodsOf(definition: ResourceDefinition): Method[] {
  const { kind, schema, verbs, subresources } = definition;
  if (!hasProtobufForm(schema)) return [];
  const plural = pluralOf(definition);
  const own = messageOf(schema);
  const can = (verb: string) => verbs.includes(verb);
  const has = (name: string) => subresources.some((one) => one.name === name);
  const shapes: Record<string, Shape | false> = {
    [`Get${kind}`]: can('get') && { verb: 'get', request: 'GetRequest', says: 'Returns one object.' },
    [`List${plural}`]: can('list') && {
      ...{ verb: 'list', request: 'ListRequest', response: `${own}List`, streams: true },
      says: 'Returns a consistent snapshot of the matching objects, in pages.',
    },
    [`Watch${plural}`]: can('watch') && {
      ...{ verb: 'watch', request: 'WatchRequest', response: `${own}Change`, streams: true },
      says: 'Sends the existing objects, then every change. A reader that falls too far behind gets OUT_OF_RANGE.',
    },
    [`Create${kind}`]: can('create') && {
      verb: 'create',
      sends: schema,
      says: 'Fails with ALREADY_EXISTS if the name is taken.',
    },
    [`CreateMany${plural}`]: can('create') &&
      can('list') && {
        ...{ verb: 'create-many', sends: schema, response: `${requests}.Created`, streams: true, takesMany: true },
        says: 'Bulk creation. Each object gets one response, in order; a failure does not end the stream.',
      },
    [`Update${kind}`]: can('update') && {
      ...{ verb: 'update', sends: schema },
      says: 'Replaces the object. Fails with ABORTED if `metadata.resource_version` is set and stale.',
    },
    [`Patch${kind}`]: can('patch') && { verb: 'patch', request: 'PatchRequest', says: 'Patches the object.' },
    [`Apply${kind}`]: can('patch') && {
      ...{ verb: 'apply', sends: schema },
      says: 'Server-side apply. Needs the header `field-manager`; name false, 0 and empty values in `zero-fields`.',
    },
    [`Delete${kind}`]: can('delete') && {
      ...{ verb: 'delete', request: 'DeleteRequest', response: `${requests}.DeleteResponse` },
      says: 'Returns before the grace period has ended and finalizers have run.',
    },
    [`Update${kind}Status`]: has('status') && {
      ...{ verb: 'update', subresource: 'status', sends: schema },
      says: 'Updates only the status.',
    },
    [`Get${kind}Scale`]: has('scale') && {
      ...{ verb: 'get', subresource: 'scale', request: 'GetRequest', response: messageOf(scale) },
      says: 'Returns the current and desired number of replicas.',
    },
    [`Update${kind}Scale`]: has('scale') && {
      ...{ verb: 'update', subresource: 'scale', sends: scale, response: messageOf(scale) },
      says: 'Sets the desired number of replicas.',
    },
    [`Bind${kind}`]: has('binding') && {
      ...{ verb: 'act', subresource: 'binding', sends: 'io.k8s.api.core.v1.Binding', response: `${requests}.Done` },
      says: 'Assigns the pod to a node, once.',
    },
    [`Evict${kind}`]: has('eviction') && {
      ...{ verb: 'act', subresource: 'eviction', sends: 'io.k8s.api.policy.v1.Eviction', response: `${requests}.Done` },
      says: 'Deletes the pod if its disruption budget allows it, else fails with RESOURCE_EXHAUSTED.',
    },
    [`Read${kind}Log`]: has('log') && {
      ...{ verb: 'log', subresource: 'log', request: 'LogRequest', response: `${requests}.LogChunk`, streams: true },
      says: 'Streams the log of a container.',
    },
    [`ExecIn${kind}`]: has('exec') && { ...process, subresource: 'exec', says: 'Runs a command in a container.' },
    [`AttachTo${kind}`]: has('attach') && {
      ...{ ...process, subresource: 'attach' },
      says: "Attaches to a container's main process. `exit_code` only marks the end of the stream.",
    },
    [`ForwardPortOf${kind}`]: has('portforward') && {
      ...{ verb: 'port', subresource: 'portforward', request: 'PortInput', response: `${requests}.PortOutput` },
      ...{ streams: true, takesMany: true },
      says: 'Opens one connection to a port of the pod.',
    },
  };
  const service = serviceOf(schema);
  const usual = { service, definition, response: own, streams: false, takesMany: false };
  return Object.entries(shapes).flatMap(([name, shape]): Method[] =>
    shape ? [{ ...usual, path: `/${service}/${name}`, name, ...shape }] : [],
  );
}
