/** The agent's client for one running instance of a DRA driver, over gRPC API v1 or v1beta1. */
import { status } from '@grpc/grpc-js';
import { DRAPlugin } from '../../../gen/kubernetes/dra/v1/api_pb.ts';
import { DRAPlugin as DRAPluginV1beta1 } from '../../../gen/kubernetes/dra/v1beta1/api_pb.ts';
import { DRAResourceHealth } from '../../../gen/kubernetes/drahealth/v1/api_pb.ts';
import { DRAResourceHealth as DRAResourceHealthV1alpha1 } from '../../../gen/kubernetes/drahealth/v1alpha1/api_pb.ts';
import type { Clock } from '../../../lib/clock.ts';
import { PluginClient } from '../plugin-client.ts';
import { DeviceHealth } from './health.ts';

/** Matches kubelet's timeout, which drivers are written for. */
const CALL_TIMEOUT_MS = 45_000;
const HEALTH_RETRY_MS = 5_000;

export interface ClaimRef {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

export interface PreparedDevice {
  readonly driver: string;
  readonly pool: string;
  readonly device: string;
  readonly shareId?: string | undefined;
  /** The claim's requests that this device belongs to. Empty means all. */
  readonly requests: readonly string[];
  readonly cdiDevices: readonly string[];
}

export class Driver {
  readonly name: string;
  readonly health: DeviceHealth;
  readonly #client: PluginClient;
  readonly #methods: typeof DRAPlugin.method;
  #isConnected = true;
  #cancelRetry: (() => void) | undefined;

  /**
   * `onChange` is called when the driver disconnects or reconnects, and when the health of a device changes.
   *
   * @throws Error when the driver has no API version in common with the agent, or does not respond
   */
  static async connect(
    name: string,
    services: readonly string[],
    socket: string,
    clock: Clock,
    onChange: () => void,
  ): Promise<Driver> {
    if (!services.includes('v1.DRAPlugin') && !services.includes('v1beta1.DRAPlugin')) {
      const has = services.join(', ') || 'no service';
      throw new Error(`DRA driver "${name}" offers ${has}, but this node needs v1.DRAPlugin or v1beta1.DRAPlugin`);
    }
    return new Driver(name, services, await PluginClient.connect(socket), clock, onChange);
  }

  private constructor(
    name: string,
    services: readonly string[],
    client: PluginClient,
    clock: Clock,
    onChange: () => void,
  ) {
    this.name = name;
    this.#client = client;
    this.health = new DeviceHealth(clock, onChange);
    // The messages of the older versions are subsets of those of v1.
    this.#methods = (
      services.includes('v1.DRAPlugin') ? DRAPlugin : (DRAPluginV1beta1 as unknown as typeof DRAPlugin)
    ).method;
    const health = services.includes('v1.DRAResourceHealth')
      ? DRAResourceHealth
      : (DRAResourceHealthV1alpha1 as unknown as typeof DRAResourceHealth);
    void this.#watchHealth(health, clock);
    // Detects disconnects through the channel state, because a killed driver leaves its registration socket behind.
    client.monitor((isConnected) => {
      if (isConnected === this.#isConnected) return;
      this.#isConnected = isConnected;
      onChange();
    });
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** Prepares the claims and returns their devices by claim UID. @throws Error unless all claims were prepared */
  async prepare(claims: ClaimRef[]): Promise<Map<string, PreparedDevice[]>> {
    const response = await this.#client.call(this.#methods.nodePrepareResources, { claims }, CALL_TIMEOUT_MS);
    const devicesOf = (claim: ClaimRef) =>
      resultOf('NodePrepareResources', claim, response.claims).devices.map((one) => ({
        driver: this.name,
        pool: one.poolName,
        device: one.deviceName,
        shareId: one.shareId,
        requests: one.requestNames,
        cdiDevices: one.cdiDeviceIds,
      }));
    return new Map(claims.map((claim) => [claim.uid, devicesOf(claim)]));
  }

  /** @throws Error unless all claims were unprepared */
  async unprepare(claims: ClaimRef[]): Promise<void> {
    const response = await this.#client.call(this.#methods.nodeUnprepareResources, { claims }, CALL_TIMEOUT_MS);
    for (const claim of claims) resultOf('NodeUnprepareResources', claim, response.claims);
  }

  close(): void {
    this.#cancelRetry?.();
    this.#client.close();
    this.health.clear();
  }

  async #watchHealth(service: typeof DRAResourceHealth, clock: Clock): Promise<void> {
    const { code } = await this.#client.stream(service.method.nodeWatchResources, ({ devices }) =>
      this.health.update(devices),
    );
    this.health.clear();
    // The health service is optional.
    if (code === status.UNIMPLEMENTED || this.#client.isClosed) return;
    this.#cancelRetry = clock.setTimer(HEALTH_RETRY_MS, () => void this.#watchHealth(service, clock));
  }
}

function resultOf<R extends { error: string }>(method: string, claim: ClaimRef, results: Record<string, R>): R {
  const result = results[claim.uid];
  if (result && result.error === '') return result;
  throw new Error(`${method} failed for ResourceClaim "${claim.name}": ${result?.error ?? 'the response omits it'}`);
}
