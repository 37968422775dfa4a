/**
 * Tracks reinvocation. A mutating webhook or policy with `IfNeeded` runs once more if the object changed after its
 * call. The webhook plugin and the policy plugin each keep their own state, and the admission chain runs all mutating
 * plugins a second time (the second round).
 */
import { isDeepStrictEqual } from 'node:util';
import type { KubernetesObject } from '../../api/types.ts';
import type { AdmissionRequest } from './types.ts';

interface Account {
  readonly asked: Set<string>;
  readonly again: Set<string>;
  /** The object at the end of this plugin's previous round. */
  output?: KubernetesObject | undefined;
}

/** The reinvocation state of one plugin. */
export class Reinvocations {
  readonly #accounts = new WeakMap<AdmissionRequest, Account>();

  /** Starts a round of mutation. Called only if the plugin has a webhook or policy to run for the request. */
  enter(request: AdmissionRequest): Round {
    const account = this.#accounts.get(request) ?? { asked: new Set(), again: new Set() };
    this.#accounts.set(request, account);
    return new Round(request, account);
  }
}

export class Round {
  readonly #request: AdmissionRequest;
  readonly #account: Account;
  /** 0 in the first run of the mutating plugins, and 1 in the reinvocation. */
  readonly index: 0 | 1;

  constructor(request: AdmissionRequest, account: Account) {
    this.#request = request;
    this.#account = account;
    this.index = request.reinvocation?.round ?? 0;
    const { output } = account;
    if (this.index === 1 && output && !isDeepStrictEqual(output, request.object)) this.#scheduleReinvocation();
  }

  isDue(id: string): boolean {
    return this.index === 0 || this.#account.again.has(id);
  }

  /** Records a call. `wantsMore` requests a reinvocation if the object changes afterwards. */
  asked(id: string, { changed, wantsMore }: { readonly changed: boolean; readonly wantsMore: boolean }): void {
    if (changed) {
      this.#scheduleReinvocation();
      if (this.#request.reinvocation) this.#request.reinvocation.wanted = true;
    }
    if (wantsMore) this.#account.asked.add(id);
  }

  leave(): void {
    this.#account.output = structuredClone(this.#request.object);
  }

  #scheduleReinvocation(): void {
    const { asked, again } = this.#account;
    for (const id of asked) again.add(id);
    asked.clear();
  }
}
