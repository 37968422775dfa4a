/**
 * Records on disk which images the agent has pulled and which pods may use them. An intent is written before each pull,
 * so that an image whose pull outlives the agent is not mistaken for a preloaded one, which by default every pod may
 * use. If the file is missing at startup, all images on the node count as preloaded.
 */
import type { Clock } from '../../lib/clock.ts';
import { normalizeReference } from '../../lib/image-reference.ts';
import type { Logger } from '../../lib/logger.ts';
import type { FoundImage } from '../runtime/runtime.ts';
import { WantedCache } from '../session/wanted-cache.ts';
import { type ImageAccess, mustVerify, repositoryOf, type VerificationSettings, withProof } from './image-access.ts';
import type { RegistryAnswer } from './registry-answer.ts';
import type { Credential } from './registry-auth.ts';

interface PulledImage {
  readonly atMs: number;
  /** Keyed by repository, because the same image can be in several repositories with different permissions. */
  readonly access: Readonly<Record<string, ImageAccess>>;
  /**
   * The manifest digest that each full image name resolved to, and when. Absent in files written by earlier versions.
   */
  readonly answers?: Readonly<Record<string, { readonly digest: string; readonly atMs: number }>>;
}

interface RecordsState {
  readonly pulling: readonly string[];
  readonly pulled: Readonly<Record<string, PulledImage>>;
}

export interface ImageRecordsOptions {
  /** If absent, the records are not persisted. */
  readonly file?: string | undefined;
  readonly settings: VerificationSettings;
  /** Called after an image was pulled. */
  readonly onPulled?: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

export const DEFAULT_VERIFICATION: VerificationSettings = { policy: 'NeverVerifyPreloadedImages', allowlist: [] };

export class ImageRecords {
  readonly #options: ImageRecordsOptions;
  readonly #file: WantedCache<RecordsState> | undefined;
  /** The number of pulls in progress in this agent process, by image name. */
  readonly #pulling = new Map<string, number>();
  /**
   * The images whose pull a previous agent process started. The runtime may have completed such a pull, so only a
   * successful pull clears the entry.
   */
  readonly #cutOff = new Set<string>();
  /** The images that the agent has pulled, by image ID. */
  readonly #pulled = new Map<string, PulledImage>();
  #answers: readonly RegistryAnswer[] | undefined;

  constructor(options: ImageRecordsOptions) {
    this.#options = options;
    const { file, clock, logger } = options;
    this.#file = file === undefined ? undefined : new WantedCache(file, clock, logger);
  }

  async load(): Promise<void> {
    const state = await this.#file?.load();
    for (const image of state?.pulling ?? []) this.#cutOff.add(image);
    for (const [id, pulled] of Object.entries(state?.pulled ?? {})) this.#pulled.set(id, pulled);
  }

  /**
   * Whether a pod with these credentials must contact the registry although the image is present. If the image was
   * pulled from one repository and preloaded under the name of another, it counts as preloaded under that name, but not
   * when a pod refers to it by ID.
   */
  mustVerify(image: string, { id, names = [] }: FoundImage, credentials: readonly Credential[]): boolean {
    const record = this.#pulled.get(id);
    const name = normalizeReference(image);
    const isNamed = names.includes(name) && record?.access[repositoryOf(image)] === undefined;
    const pulled = (record !== undefined && !isNamed) || this.#pulling.has(name) || this.#cutOff.has(name);
    const access = record?.access[repositoryOf(image)];
    return mustVerify(image, { access, pulled }, credentials, this.#options.settings);
  }

  /**
   * Whether a successful pull of the image is recorded. False for a preloaded image, which may not be available from
   * any registry.
   */
  wasPulled(id: string): boolean {
    return this.#pulled.has(id);
  }

  /** Records the intent to pull. Resolves once the record is on disk, or the write has failed. */
  async begin(image: string): Promise<void> {
    const name = normalizeReference(image);
    this.#pulling.set(name, (this.#pulling.get(name) ?? 0) + 1);
    await this.#save();
  }

  /** Records a successful pull. `credential` is the one that the registry accepted; undefined for an anonymous pull. */
  async succeeded(image: string, found: FoundImage | string, credential: Credential | undefined): Promise<void> {
    const { id, names = [] }: FoundImage = typeof found === 'string' ? { id: found } : found;
    const repository = repositoryOf(image);
    const digest = names.find((name) => name.startsWith(`${repository}@`))?.slice(repository.length + 1);
    await this.#keep(image, id, withProof(this.#pulled.get(id)?.access[repository], credential), digest);
  }

  /** Records a pull that used `answer`, an earlier resolution of the name, because the registry was unavailable. */
  async adopted(image: string, { id }: FoundImage, answer: RegistryAnswer): Promise<void> {
    await this.#keep(image, id, this.#pulled.get(id)?.access[repositoryOf(image)] ?? answer.access, undefined);
  }

  /** Whether a pod with these credentials may use an image that the registry resolved for other pods. */
  mayAdopt(image: string, { access }: RegistryAnswer, credentials: readonly Credential[]): boolean {
    return !mustVerify(image, { access, pulled: true }, credentials, this.#options.settings);
  }

  /** The names that registries have resolved for this node. Returns the same array until the records change. */
  get answers(): readonly RegistryAnswer[] {
    this.#answers ??= [...this.#pulled.values()].flatMap(({ access, answers = {} }) =>
      Object.entries(answers).flatMap(([name, answer]) => {
        const own = access[repositoryOf(name)];
        return own ? [{ name, ...answer, access: own }] : [];
      }),
    );
    return this.#answers;
  }

  async #keep(image: string, id: string, own: ImageAccess, digest: string | undefined): Promise<void> {
    this.#end(image);
    const name = normalizeReference(image);
    this.#cutOff.delete(name);
    const { access = {}, answers = {} } = this.#pulled.get(id) ?? {};
    const atMs = this.#options.clock.nowMs();
    this.#pulled.set(id, {
      atMs,
      access: { ...access, [repositoryOf(image)]: own },
      answers: digest === undefined ? answers : { ...answers, [name]: { digest, atMs } },
    });
    this.#options.onPulled?.();
    await this.#save();
  }

  async failed(image: string): Promise<void> {
    this.#end(image);
    await this.#save();
  }

  /** Forgets images that were pulled before `listedAtMs` but are not in `ids`, the listing taken at that time. */
  keepOnly(ids: ReadonlySet<string>, listedAtMs: number): void {
    const gone = [...this.#pulled].filter(([id, { atMs }]) => atMs < listedAtMs && !ids.has(id));
    if (gone.length === 0) return;
    for (const [id] of gone) this.#pulled.delete(id);
    void this.#save();
  }

  #end(image: string): void {
    const name = normalizeReference(image);
    const left = (this.#pulling.get(name) ?? 1) - 1;
    if (left > 0) this.#pulling.set(name, left);
    else this.#pulling.delete(name);
  }

  async #save(): Promise<void> {
    this.#answers = undefined;
    if (!this.#file) return;
    const pulling = [...new Set([...this.#pulling.keys(), ...this.#cutOff])];
    this.#file.save(() => ({ pulling, pulled: Object.fromEntries(this.#pulled) }));
    await this.#file.flush();
  }
}
