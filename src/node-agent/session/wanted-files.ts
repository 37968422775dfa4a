/**
 * Persists the objects assigned to this node for the agent's next start: Secrets in a file on tmpfs, everything else on
 * disk. A reboot loses the Secrets, so the agent then requests all objects again.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { WantedCache } from './wanted-cache.ts';
import type { WantedState } from './wanted-set.ts';

export interface WantedPaths {
  readonly disk: string;
  /** If absent, Secrets are not persisted. */
  readonly memory: string | undefined;
}

interface OnDisk extends WantedState {
  /**
   * Always '0' when Secrets are stored separately, so that an older agent, which ignores the Secrets file, requests all
   * objects again.
   */
  readonly revision: string;
  /**
   * The real revision, valid together with the Secrets file of the same revision. Absent in files of earlier versions,
   * which contain the Secrets.
   */
  readonly withSecretsOf?: string;
}

export class WantedFiles {
  readonly #disk: WantedCache<OnDisk>;
  readonly #memory: WantedCache | undefined;

  constructor({ disk, memory }: WantedPaths, clock: Clock, logger: Logger) {
    this.#disk = new WantedCache<OnDisk>(disk, clock, logger);
    this.#memory = memory === undefined ? undefined : new WantedCache(memory, clock, logger);
  }

  async load(): Promise<WantedState | undefined> {
    const [open, secret] = await Promise.all([this.#disk.load(), this.#memory?.load()]);
    if (!open) return undefined;
    if (open.withSecretsOf === undefined) {
      this.save(() => open);
      return open;
    }
    const isWhole = secret?.revision === open.withSecretsOf;
    return { revision: isWhole ? secret.revision : '0', objects: [...open.objects, ...(secret?.objects ?? [])] };
  }

  save(state: () => WantedState): void {
    this.#memory?.save(() => {
      const { revision, objects } = state();
      return { revision, objects: objects.filter(isSecret) };
    });
    this.#disk.save(() => {
      const { revision, objects } = state();
      return { revision: '0', withSecretsOf: revision, objects: objects.filter((one) => !isSecret(one)) };
    });
  }

  async flush(): Promise<void> {
    await Promise.all([this.#memory?.flush(), this.#disk.flush()]);
  }
}

function isSecret({ resource }: WantedState['objects'][number]): boolean {
  return resource === 'secrets';
}
