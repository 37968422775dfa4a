/**
 * Kubernetes' `kms` provider, version 2. This master derives each value's key from a seed, which a local plugin
 * encrypts once per start and per plugin key. The encrypted seed is stored with each value. Values from other masters
 * become readable once the plugin has decrypted their seed: see {@link KmsCipher.learn}.
 */
import { createHmac, randomBytes, randomUUID } from 'node:crypto';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import {
  EncryptedDekSourceType,
  type EncryptedObject,
  EncryptedObjectSchema,
  KeyManagementService,
} from '../../../gen/kubernetes/kms/v2/kms_pb.ts';
import type { Clock } from '../../../lib/clock.ts';
import { GrpcClient } from '../../../lib/grpc/service.ts';
import type { Cipher } from '../cipher.ts';
import type { KmsProvider } from '../configuration.ts';
import { openGcm, sealGcm } from './aes.ts';
import { encryptProblem, statusProblem } from './kms-replies.ts';

const infoBytes = 32;
const seedBytes = 32;
/**
 * The intervals are kube-apiserver's. If the last successful status check is a minute old, a write starts another in
 * the background. If it is three minutes old, the write waits for the check and fails if the check fails.
 */
const askAgainMs = 60_000;
const maxSilenceMs = 3 * 60_000;

type Sealed = Pick<EncryptedObject, 'keyId' | 'encryptedDekSource' | 'annotations' | 'encryptedDekSourceType'>;

interface Current {
  readonly seed: Buffer;
  readonly sealed: Sealed;
  readonly confirmedAtMs: number;
}

export class KmsCipher implements Cipher {
  readonly prefix: string;
  readonly #provider: KmsProvider;
  readonly #client: GrpcClient<typeof KeyManagementService>;
  readonly #clock: Clock;
  /** Decrypted seeds and keys, keyed by their ciphertext and key ID. */
  readonly #sources = new Map<string, Uint8Array>();
  readonly #decrypting = new Map<string, Promise<void>>();
  #current: Current | undefined;
  #refreshing: Promise<void> | undefined;

  constructor(provider: KmsProvider, clock: Clock) {
    this.prefix = `k8s:enc:kms:v2:${provider.name}:`;
    this.#provider = provider;
    this.#clock = clock;
    const address = targetOf(provider.endpoint);
    // The socket is local, so the client uses neither TLS nor a proxy.
    this.#client = new GrpcClient(KeyManagementService, address, grpc.credentials.createInsecure(), {
      'grpc.enable_http_proxy': 0,
      'grpc.default_authority': 'localhost',
    });
  }

  close(): void {
    this.#client.close();
  }

  prepare(): Promise<void> | undefined {
    const silentMs = this.#current ? this.#clock.monotonicMs() - this.#current.confirmedAtMs : maxSilenceMs;
    if (silentMs < askAgainMs) return undefined;
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = undefined;
    });
    if (silentMs >= maxSilenceMs) return this.#refreshing;
    // The refresh runs in the background and its failure is ignored. If the failure persists, a later write reports it.
    this.#refreshing.catch(() => undefined);
    return undefined;
  }

  seal(plain: Uint8Array, context: string): Uint8Array {
    if (!this.#current)
      throw new Error(`KMS plugin "${this.#provider.name}" has not encrypted a key for this master yet`);
    const { seed, sealed } = this.#current;
    const info = randomBytes(infoBytes);
    const encryptedData = Buffer.concat([info, sealGcm(expand(seed, info), plain, context)]);
    const object = create(EncryptedObjectSchema, { ...sealed, encryptedData });
    return Buffer.concat([Buffer.from(this.prefix), toBinary(EncryptedObjectSchema, object)]);
  }

  open(value: Uint8Array, context: string): Uint8Array {
    const object = fromBinary(EncryptedObjectSchema, value);
    const source = this.#sources.get(nameOf(object));
    if (!source) {
      this.learn(value)?.catch(() => undefined);
      throw new Error(
        `KMS plugin "${this.#provider.name}" has not decrypted the key of this value yet; try again in a moment`,
      );
    }
    const { encryptedData: data, encryptedDekSourceType: type } = object;
    if (type === EncryptedDekSourceType.AES_GCM_KEY) return openGcm(source, data, context);
    return openGcm(expand(source, data.subarray(0, infoBytes)), data.subarray(infoBytes), context);
  }

  isCurrent(value: Uint8Array): boolean {
    return !this.#current || fromBinary(EncryptedObjectSchema, value).keyId === this.#current.sealed.keyId;
  }

  /**
   * Sends the value's encrypted seed or key to the plugin for decryption, and caches the result. Returns undefined if
   * it is already cached. The promise rejects if the plugin fails.
   */
  learn(value: Uint8Array): Promise<void> | undefined {
    const object = fromBinary(EncryptedObjectSchema, value);
    const name = nameOf(object);
    if (this.#sources.has(name)) return undefined;
    const asking = this.#decrypting.get(name) ?? this.#open(name, object).finally(() => this.#decrypting.delete(name));
    this.#decrypting.set(name, asking);
    return asking;
  }

  async #open(name: string, sealed: Sealed): Promise<void> {
    this.#sources.set(name, await this.#decrypt(sealed));
  }

  async #decrypt({ encryptedDekSource: ciphertext, keyId, annotations }: Sealed): Promise<Uint8Array> {
    const request = { ciphertext, keyId, annotations, uid: randomUUID() };
    const { plaintext } = await this.#call(
      this.#client.unary(KeyManagementService.method.decrypt, request, this.#options()),
    );
    // Rejects an empty result, because it would be cached and no later response could correct it.
    if (plaintext.length === 0) throw this.#failure('it returned an empty plaintext');
    return plaintext;
  }

  async #refresh(): Promise<void> {
    const confirmedAtMs = this.#clock.monotonicMs();
    const status = await this.#call(this.#client.unary(KeyManagementService.method.status, {}, this.#options()));
    const unhealthy = statusProblem(status);
    if (unhealthy !== undefined) throw this.#failure(unhealthy);
    if (this.#current?.sealed.keyId === status.keyId) {
      this.#current = { ...this.#current, confirmedAtMs };
      return;
    }
    const seed = randomBytes(seedBytes);
    const request = { plaintext: seed, uid: randomUUID() };
    const answer = await this.#call(this.#client.unary(KeyManagementService.method.encrypt, request, this.#options()));
    const problem = encryptProblem(answer, status.keyId);
    if (problem !== undefined) throw this.#failure(problem);
    const sealed = {
      keyId: answer.keyId,
      encryptedDekSource: answer.ciphertext,
      annotations: answer.annotations,
      encryptedDekSourceType: EncryptedDekSourceType.HKDF_SHA256_XNONCE_AES_GCM_SEED,
    };
    // Verifies the round trip, because after a restart the values are readable only if the plugin returns this seed.
    if (!seed.equals(await this.#decrypt(sealed)))
      throw this.#failure('decrypting its ciphertext did not return the original plaintext');
    this.#sources.set(nameOf(sealed), seed);
    this.#current = { seed, sealed, confirmedAtMs };
  }

  async #call<T>(call: Promise<T>): Promise<T> {
    try {
      return await call;
    } catch (error) {
      throw this.#failure((error as Error).message, error);
    }
  }

  #failure(why: string, cause?: unknown): Error {
    return new Error(`KMS plugin "${this.#provider.name}" (${this.#provider.endpoint}): ${why}`, { cause });
  }

  #options(): grpc.CallOptions {
    return { deadline: Date.now() + this.#provider.timeoutMs };
  }
}

/** `unix:///@NAME` is an abstract socket, whose path begins with a zero byte. */
function targetOf(endpoint: string): string {
  const path = endpoint.replace(/^unix:\/\/\/*/, '');
  return path.startsWith('@') ? `unix:\0${path.slice(1)}` : `unix:///${path}`;
}

function nameOf({ encryptedDekSource, keyId }: Pick<Sealed, 'encryptedDekSource' | 'keyId'>): string {
  return `${Buffer.from(encryptedDekSource).toString('base64')} ${keyId}`;
}

/** HKDF-Expand (RFC 5869) for a single block, which is enough for a 32-byte key. */
function expand(seed: Uint8Array, info: Uint8Array): Buffer {
  return createHmac('sha256', seed).update(info).update(Buffer.of(1)).digest();
}
