/**
 * The standard gRPC services. Reflection (grpc.reflection.v1 and v1alpha) needs permission to read the OpenAPI
 * documents, and health (grpc.health.v1) needs permission to read `/readyz`.
 */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import type { ResourceDefinition } from '../../api/definition.ts';
import { ApiError } from '../../api/status.ts';
import {
  file_grpc_health_v1_health,
  HealthCheckRequestSchema,
  HealthCheckResponseSchema,
  HealthListResponseSchema,
  HealthCheckResponse_ServingStatus as Status,
} from '../../gen/grpc/health/v1/health_pb.ts';
import {
  file_grpc_reflection_v1_reflection,
  ServerReflectionRequestSchema,
  ServerReflectionResponseSchema,
} from '../../gen/grpc/reflection/v1/reflection_pb.ts';
import { file_trimast_call_v1_call } from '../../gen/trimast/call/v1/call_pb.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { ReflectionIndex, withImports } from '../../lib/grpc/reflection.ts';
import type { Call } from './call.ts';
import { contractFiles } from './contract.ts';
import { descriptorOf } from './descriptors.ts';
import { messagesOf, readMessage } from './frames.ts';

/** The polling interval of a health watch. */
const refreshMs = 500;
/** The limit on concurrent health watches. */
const maxWatches = 1_000;

export interface StandardServicesOptions {
  readonly definitions: () => readonly ResourceDefinition[];
  readonly isReady: () => Promise<boolean>;
  /**
   * Checks that the caller may GET this path of the REST API.
   *
   * @throws ApiError if not
   */
  readonly authorize: (call: Call, path: string) => Promise<void>;
}

type Answer = (call: Call) => Promise<void>;

export class StandardServices {
  readonly #options: StandardServicesOptions;
  readonly #answers: ReadonlyMap<string, Answer>;
  /** Built on the first reflection request. */
  #index: ReflectionIndex | undefined;
  #services: ReadonlySet<string> | undefined;
  #watches = 0;

  constructor(options: StandardServicesOptions) {
    this.#options = options;
    const reflect: Answer = (call) => this.#reflect(call);
    this.#answers = new Map<string, Answer>([
      ['/grpc.reflection.v1.ServerReflection/ServerReflectionInfo', reflect],
      ['/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo', reflect],
      ['/grpc.health.v1.Health/Check', (call) => this.#check(call)],
      ['/grpc.health.v1.Health/List', (call) => this.#list(call)],
      ['/grpc.health.v1.Health/Watch', (call) => this.#watch(call)],
    ]);
  }

  find(path: string): Answer | undefined {
    return this.#answers.get(path);
  }

  async #reflect(call: Call): Promise<void> {
    await this.#options.authorize(call, '/openapi/v3');
    for await (const bytes of messagesOf(call.body)) {
      const request = fromBinary(ServerReflectionRequestSchema, bytes);
      this.#index ??= this.#makeIndex();
      const response = create(ServerReflectionResponseSchema, {
        validHost: request.host,
        originalRequest: request,
        messageResponse: this.#index.answer(request.messageRequest),
      });
      await call.write(toBinary(ServerReflectionResponseSchema, response));
    }
  }

  #makeIndex(): ReflectionIndex {
    const shared = [file_trimast_call_v1_call, file_grpc_health_v1_health, file_grpc_reflection_v1_reflection];
    return new ReflectionIndex([
      ...contractFiles(this.#options.definitions()).map(descriptorOf),
      ...withImports(shared),
    ]);
  }

  /** The service names that health checks accept. The empty name refers to the server as a whole. */
  get #names(): ReadonlySet<string> {
    this.#services ??= new Set([
      '',
      ...contractFiles(this.#options.definitions()).flatMap(({ calls }) => calls[0]?.service ?? []),
    ]);
    return this.#services;
  }

  async #status(): Promise<Status> {
    return (await this.#options.isReady()) ? Status.SERVING : Status.NOT_SERVING;
  }

  async #check(call: Call): Promise<void> {
    const { service } = fromBinary(HealthCheckRequestSchema, await readMessage(call.body));
    await this.#options.authorize(call, '/readyz');
    if (!this.#names.has(service)) throw new ApiError('NotFound', `unknown service "${service}"`);
    await call.write(healthOf(await this.#status()));
  }

  async #list(call: Call): Promise<void> {
    await readMessage(call.body);
    await this.#options.authorize(call, '/readyz');
    const status = await this.#status();
    const statuses = Object.fromEntries([...this.#names].map((name) => [name, { status }]));
    await call.write(toBinary(HealthListResponseSchema, create(HealthListResponseSchema, { statuses })));
  }

  /** Sends the current status, and then each change until the call ends. */
  async #watch(call: Call): Promise<void> {
    const { service } = fromBinary(HealthCheckRequestSchema, await readMessage(call.body));
    await this.#options.authorize(call, '/readyz');
    if (this.#watches >= maxWatches)
      throw new ApiError('TooManyRequests', `too many health watches: at most ${maxWatches} can be open at once`);
    const known = this.#names.has(service);
    this.#watches++;
    try {
      let told: Status | undefined;
      while (!call.isOver) {
        const status = known ? await this.#status() : Status.SERVICE_UNKNOWN;
        if (status !== told) await call.write(healthOf(status));
        told = status;
        await sleep(refreshMs);
      }
    } finally {
      this.#watches--;
    }
  }
}

function healthOf(status: Status): Uint8Array {
  return toBinary(HealthCheckResponseSchema, create(HealthCheckResponseSchema, { status }));
}
