/** An ApiClient wrapper that counts its calls under client-go's metric names. */
import { ApiError } from '../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import { countCall } from '../lib/metrics/client-metrics.ts';
import type { ApiClient, DeleteOptions, GetOptions, ListOptions, ObjectKey, PatchOptions, PatchType } from './types.ts';

type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

/** Wraps `client` so that its calls are counted. `host` is the value of the metrics' host label. */
export function countedClient(client: ApiClient, host: string): ApiClient {
  return new CountedClient(client, host);
}

class CountedClient implements ApiClient {
  readonly #client: ApiClient;
  readonly #host: string;
  readonly createEvents: ApiClient['createEvents'];
  readonly expireEvents: ApiClient['expireEvents'];
  readonly disrupt: ApiClient['disrupt'];

  constructor(client: ApiClient, host: string) {
    this.#client = client;
    this.#host = host;
    this.createEvents =
      client.createEvents && ((common, all) => this.#counted('POST', client.createEvents!(common, all)));
    this.expireEvents = client.expireEvents && ((all) => this.#counted('DELETE', client.expireEvents!(all)));
    this.disrupt = client.disrupt && ((pod, why) => this.#counted('DELETE', client.disrupt!(pod, why)));
  }

  /** Counts the call when it settles, and returns the same promise. */
  #counted<T>(method: Method, result: Promise<T>): Promise<T> {
    const startedMs = performance.now();
    const end = (code: string) => countCall({ host: this.#host, method, code, startedMs });
    result.then(
      () => end(method === 'POST' ? '201' : '200'),
      (error: unknown) => end(error instanceof ApiError ? String(error.code) : '<error>'),
    );
    return result;
  }

  get<T extends TypedObject>(resource: GroupVersionResource, key: ObjectKey, options?: GetOptions) {
    return this.#counted('GET', this.#client.get<T>(resource, key, options));
  }

  list<T extends TypedObject>(resource: GroupVersionResource, options?: ListOptions) {
    return this.#counted('GET', this.#client.list<T>(resource, options));
  }

  watch<T extends TypedObject>(resource: GroupVersionResource, options: ListOptions) {
    countCall({ host: this.#host, method: 'GET', code: '200' });
    return this.#client.watch<T>(resource, options);
  }

  create<T extends TypedObject>(resource: GroupVersionResource, object: T) {
    return this.#counted('POST', this.#client.create(resource, object));
  }

  createCopies<T extends TypedObject>(resource: GroupVersionResource, object: T, count: number) {
    return this.#counted('POST', this.#client.createCopies(resource, object, count));
  }

  update<T extends TypedObject>(resource: GroupVersionResource, object: T, subresource?: string) {
    return this.#counted('PUT', this.#client.update(resource, object, subresource));
  }

  patch<T extends TypedObject>(
    resource: GroupVersionResource,
    key: ObjectKey,
    type: PatchType,
    patch: unknown,
    subresource?: string,
    options?: PatchOptions,
  ) {
    return this.#counted('PATCH', this.#client.patch<T>(resource, key, type, patch, subresource, options));
  }

  delete(resource: GroupVersionResource, key: ObjectKey, options?: DeleteOptions) {
    return this.#counted('DELETE', this.#client.delete(resource, key, options));
  }

  deleteCollection(resource: GroupVersionResource, options: ListOptions & DeleteOptions) {
    return this.#counted('DELETE', this.#client.deleteCollection(resource, options));
  }

  bind(pod: ObjectKey & { readonly uid?: string | undefined }, nodeName: string) {
    return this.#counted('POST', this.#client.bind(pod, nodeName));
  }

  evict(pod: ObjectKey & { readonly uid?: string | undefined }) {
    return this.#counted('POST', this.#client.evict(pod));
  }
}
