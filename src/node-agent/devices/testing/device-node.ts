/** A test fixture: the devices of one node in a temporary directory, with an in-memory API. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ApiError } from '../../../api/status.ts';
import { ManualClock } from '../../../lib/clock.ts';
import { silentLogger } from '../../../lib/logger.ts';
import type { WantedPod } from '../../pod/types.ts';
import type { NodeApi, ObjectName } from '../../session/node-api.ts';
import { KubeletFolder } from '../../volumes/kubelet-folder.ts';
import { NodeDevices } from '../index.ts';

export class DeviceNode {
  readonly #root = mkdtempSync(join(tmpdir(), 'devices-'));
  readonly #plugins: { stop(): void }[] = [];
  readonly folder = new KubeletFolder(join(this.#root, 'kubelet'));
  readonly stateDir = join(this.#root, 'devices');
  readonly clock = new ManualClock();
  /** The objects that the API returns, by `resource/name`. */
  readonly objects = new Map<string, object>();
  readonly apiCalls: string[] = [];
  activePods: WantedPod[] = [];
  hasCdi = true;
  onChange: () => void = () => undefined;
  devices!: NodeDevices;

  /** Starts or restarts `devices`. */
  async start(): Promise<void> {
    await this.devices?.stop();
    mkdirSync(this.folder.registrations, { recursive: true });
    const { folder, stateDir, clock } = this;
    const requireCdi = async () => {
      if (!this.hasCdi) throw new Error('no CDI');
    };
    this.devices = new NodeDevices({ nodeName: 'node-1', folder, stateDir, requireCdi, clock, logger: silentLogger });
    const api = {
      get: async ({ resource }: { resource: string }, { name }: ObjectName) =>
        this.objects.get(`${resource}/${name}`) ?? Promise.reject(new ApiError('NotFound', `"${name}" not found`)),
      list: async (_: unknown, selector: string) => {
        this.apiCalls.push(`list ${selector}`);
        return [{ metadata: { name: 'slice', uid: 'slice-uid' } }];
      },
      delete: async (_: unknown, { name }: ObjectName) => void this.apiCalls.push(`delete ${name}`),
    } as unknown as NodeApi;
    const exclusiveCpus = { ofContainer: () => [3], allocatable: () => [2, 3] };
    await this.devices.start({
      api,
      exclusiveCpus,
      activePods: () => this.activePods,
      onChange: () => this.onChange(),
    });
  }

  /** Registers the plugin to be stopped at the end of the test. */
  own<T extends { stop(): void }>(plugin: T): T {
    this.#plugins.push(plugin);
    return plugin;
  }

  async destroy(): Promise<void> {
    await this.devices.stop();
    for (const plugin of this.#plugins) plugin.stop();
    rmSync(this.#root, { recursive: true });
  }
}

/** Polls until `check` is true. The test's own timeout bounds the wait. */
export async function until(check: () => unknown): Promise<void> {
  while (!check()) await new Promise((resolve) => setTimeout(resolve, 2));
}
