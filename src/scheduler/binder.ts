/**
 * The binding cycle: Reserve, Permit, PreBind, Bind, PostBind. Pods of one profile that are decided together are bound
 * in one batch; a pod that waits for Permit or PreBind is bound on its own. Binding is asynchronous, so the next pods
 * are decided meanwhile.
 */
import type { SchedulingCore } from './core.ts';
import type { Framework } from './framework/framework.ts';
import type { Placement } from './framework/plugin.ts';
import type { NodeInfo } from './types.ts';

/** The maximum number of bindings in flight. At this limit, scheduling waits. */
const maxInFlight = 5_000;

/** Receives the outcome of each binding. After a failure, the handler must release the pod's assumed placement. */
export interface BinderHandlers {
  bound(placement: Placement): void;
  failed(placement: Placement, error: Error): void;
  /** Called when the pod starts to wait for Permit or PreBind. `ended` resolves when the wait is over. */
  waits?(placement: Placement, ended: Promise<unknown>): void;
  /** Called if a Permit plugin refuses the pod, or if its node no longer exists when a Permit plugin is due. */
  refused(placement: Placement, reason: string): void;
}

export class Binder {
  readonly #core: Pick<SchedulingCore, 'cluster' | 'profileOf'>;
  readonly #handlers: BinderHandlers;
  #decided: Placement[] = [];
  /** The node of each reservation. It is kept because the node may be deleted before Unreserve. */
  readonly #nodes = new WeakMap<Placement, NodeInfo>();
  #inFlight = 0;
  #isClosed = false;
  #onCapacity: (() => void) | undefined;

  constructor(core: Pick<SchedulingCore, 'cluster' | 'profileOf'>, handlers: BinderHandlers) {
    this.#core = core;
    this.#handlers = handlers;
  }

  add(placement: Placement): void {
    const node = this.#core.cluster.node(placement.nodeName)!;
    this.#nodes.set(placement, node);
    for (const plugin of this.#frameworkOf(placement).reserve) plugin.reserve(placement.pod, node);
    this.#decided.push(placement);
  }

  get hasDecided(): boolean {
    return this.#decided.length > 0;
  }

  get isAtWork(): boolean {
    return this.hasDecided || this.#inFlight > 0;
  }

  /** Starts binding the placements added so far. */
  flush(): void {
    const placements = this.#decided;
    if (placements.length === 0) return;
    this.#decided = [];
    this.#inFlight += placements.length;
    const ready: Placement[] = [];
    for (const placement of placements) {
      const pending = this.#prepare(placement);
      if (!pending) {
        ready.push(placement);
        continue;
      }
      this.#handlers.waits?.(placement, pending);
      void pending.then((isReady) => (isReady ? this.#bind([placement], this.#frameworkOf(placement)) : undefined));
    }
    for (const [framework, alike] of Map.groupBy(ready, (one) => this.#frameworkOf(one))) {
      void this.#bind(alike, framework);
    }
  }

  #frameworkOf({ pod }: Placement): Framework {
    return this.#core.profileOf(pod).framework;
  }

  /** Unblocks {@link room} permanently. */
  close(): void {
    this.#isClosed = true;
    this.#onCapacity?.();
  }

  /** Resolves when more placements may be added. */
  async room(): Promise<void> {
    while (this.#inFlight >= maxInFlight && !this.#isClosed) {
      await new Promise<void>((resolve) => {
        this.#onCapacity = resolve;
      });
    }
  }

  /** Runs Permit and PreBind, and resolves to whether the pod may be bound. Returns undefined if neither has work. */
  #prepare(placement: Placement): Promise<boolean> | undefined {
    const { permit, preBind } = this.#frameworkOf(placement);
    const isAwaited = preBind.some((plugin) => plugin.preBindPreFlight?.(placement) ?? true);
    if (permit.length === 0 && !isAwaited) return undefined;
    return this.#permitted(placement).catch((error: Error) => {
      this.#giveUp(placement);
      this.#handlers.failed(placement, error);
      return false;
    });
  }

  async #permitted(placement: Placement): Promise<boolean> {
    const { pod, nodeName } = placement;
    const { permit, preBind } = this.#frameworkOf(placement);
    for (const plugin of permit) {
      const node = this.#core.cluster.node(nodeName);
      const reason = node ? await plugin.permit(pod, node) : `node ${nodeName} no longer exists`;
      if (reason === undefined) continue;
      this.#giveUp(placement);
      this.#handlers.refused(placement, reason);
      return false;
    }
    for (const plugin of preBind) await plugin.preBind(placement);
    return true;
  }

  async #bind(placements: readonly Placement[], framework: Framework): Promise<void> {
    const errors = await framework.bind(placements).catch((error: Error) => placements.map(() => error));
    for (const [index, placement] of placements.entries()) {
      const error = errors[index];
      if (error) {
        this.#giveUp(placement);
        this.#handlers.failed(placement, error);
      } else {
        this.#ended();
        for (const plugin of framework.postBind) plugin.postBind(placement);
        this.#handlers.bound(placement);
      }
    }
  }

  #giveUp(placement: Placement): void {
    this.#ended();
    const node = this.#nodes.get(placement)!;
    for (const plugin of this.#frameworkOf(placement).reserve) plugin.unreserve?.(placement.pod, node);
  }

  #ended(): void {
    this.#inFlight--;
    const resolve = this.#onCapacity;
    this.#onCapacity = undefined;
    resolve?.();
  }
}
