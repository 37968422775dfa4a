/** A simulated machine: a disk, a power switch and at most one process. */
import { assert } from '../../../src/lib/assert.ts';
import type { Logger } from '../../../src/lib/logger.ts';
import { Disk } from '../../disk/disk.ts';
import { drainMicrotasks } from '../../runtime/globals.ts';
import { currentLane, Lane, type LaneOwner } from '../../runtime/lane.ts';
import type { World } from '../world.ts';
import type { Connection } from './connection.ts';
import { createLogger } from './logger.ts';

export abstract class Host implements LaneOwner {
  readonly world: World;
  readonly id: number;
  readonly name: string;
  readonly address: string;
  readonly logger: Logger;
  readonly disk = new Disk();
  readonly connections = new Set<Connection>();
  /** The threads of the running process. The first is the main thread. */
  #lanes: Lane[] = [];
  isPowered = true;

  constructor(world: World, id: number, name: string) {
    this.world = world;
    this.id = id;
    this.name = name;
    this.address = `10.0.0.${id}`;
    this.logger = createLogger(world, name);
  }

  /** The main thread of the host's process, or undefined if no process is running. */
  get lane(): Lane | undefined {
    return this.#lanes[0];
  }

  /** Runs in the main thread of a new process. */
  protected abstract main(): Promise<void>;

  start(): void {
    if (this.lane) return;
    this.isPowered = true;
    this.newLane().at(0, () => void this.main().catch((error: unknown) => this.world.fail(error)));
  }

  newLane(): Lane {
    const lane = new Lane(this, this.name, this.world.events, { rate: 1, wallOffsetMs: 0 }, drainMicrotasks);
    this.#lanes.push(lane);
    return lane;
  }

  /** Kills the process and resets its connections, as the kernel would. */
  kill(): void {
    for (const lane of this.#lanes.splice(0)) lane.kill();
    for (const connection of this.connections) connection.close(this);
  }

  powerOff(): void {
    this.isPowered = false;
    this.kill();
    this.disk.powerFailure(this.world.prng);
  }

  pause(durationMs: number): void {
    for (const lane of this.#lanes) lane.stall(durationMs);
  }

  afterTurn(): void {}

  failed(_lane: Lane, error: unknown): void {
    this.world.fail(error);
  }
}

/** Returns the host of the simulated process that is executing the current code. */
export function currentHost(): Host {
  const owner = currentLane()?.owner;
  assert(owner instanceof Host, 'no simulated process is running');
  return owner;
}

export function sleep(durationMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, durationMs));
}
