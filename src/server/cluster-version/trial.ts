/** A master's view of the trial upgrade in its replica. */
import { resources } from '../../api/types.ts';
import { decodeTrial, type TrialRecord, trialObject } from '../../api/upgrade-trial.ts';
import { objectKey } from '../../apiserver/keys.ts';
import type { ObjectStore } from '../../store/types.ts';

export const trialKey: string = objectKey(resources.configMaps, trialObject.namespace, trialObject.name);
const rewatchMs = 500;

export class Trial {
  readonly #store: ObjectStore;

  /** `store` must decrypt objects. */
  constructor(store: ObjectStore) {
    this.#store = store;
  }

  /** Undefined if no upgrade is on trial. */
  get record(): TrialRecord | undefined {
    try {
      const item = this.#store.get(trialKey);
      return item && decodeTrial(JSON.parse(Buffer.from(item.value).toString('utf8')));
    } catch {
      // The record exists but cannot be decrypted. It still holds everything back.
      return decodeTrial({});
    }
  }

  /** Whether a rollback may return to a version that lacks the features of `level`. */
  holdsBack(level: number): boolean {
    const { record } = this;
    return record !== undefined && record.fromLevel < level;
  }

  /**
   * Resolves once `record` includes every acknowledged change.
   * @throws StoreError without a quorum
   */
  async sync(): Promise<void> {
    await this.#store.linearizable();
  }

  /** Calls back whenever the record may have changed, until the signal aborts. */
  onChange(signal: AbortSignal, callback: () => void): void {
    let cancel = () => {};
    // Deferred, because events arrive while the store applies a command.
    const notify = () => void setImmediate(() => signal.aborted || callback());
    const watchLater = () =>
      void setTimeout(() => {
        watch();
        notify();
      }, rewatchMs).unref();
    const watch = () => {
      if (signal.aborted) return;
      try {
        const watching = this.#store.watch({ key: trialKey }, { onEvents: notify, onClose: watchLater });
        cancel = () => watching.cancel();
      } catch {
        // The watch could not start, for example because its revision was compacted.
        watchLater();
      }
    };
    watch();
    signal.addEventListener('abort', () => cancel(), { once: true });
  }
}
