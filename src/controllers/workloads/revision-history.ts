/**
 * Keeps the ControllerRevisions of a workload: one for its current template, and one for each earlier template that is
 * still in use or within the history limit.
 */
import type { ControllerRevision } from '../../api/generated/types/apps-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { ControlLoop } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import type { Owned } from '../runtime/owned.ts';
import { selects } from '../shared/label-selector.ts';
import { claim, controllerOf } from '../shared/owners.ts';
import { expiredRevisions, isSameRevision, planRevision, type Revisioned } from './revisions.ts';

export interface KnownRevisions {
  /** The stored revision of the desired template. */
  readonly present: ControllerRevision;
  /** All revisions, including `present`. */
  readonly all: readonly ControllerRevision[];
}

export class RevisionHistory<T extends Revisioned> {
  readonly #loop: ControlLoop<T>;
  readonly #revisions: Owned<ControllerRevision>;

  constructor(loop: ControlLoop<T>) {
    this.#loop = loop;
    this.#revisions = loop.owns<ControllerRevision>(resources.controllerRevisions, isSelected);
  }

  /**
   * Ensures that the desired template has a revision. On a name collision it returns undefined and increments
   * `collisionCount`, which changes the name and requeues the owner.
   */
  async settle(owner: T): Promise<KnownRevisions | undefined> {
    const claimed = claim(owner, this.#revisions.candidates(owner), (revision) => isSelected(owner, revision));
    await this.#revisions.changeHands(owner, claimed);
    const known = [...claimed.owned, ...claimed.adopt];
    const { present, write } = planRevision(owner, known);
    if (write === undefined) return { present, all: known };
    const stored =
      write === 'create' ? await this.#create(owner, present) : await this.#revisions.update(owner, present);
    return (
      stored && {
        present: stored,
        all: [...known.filter(({ metadata }) => metadata?.uid !== stored.metadata?.uid), stored],
      }
    );
  }

  async trim(owner: T, { all }: KnownRevisions, isLive: (revision: ControllerRevision) => boolean): Promise<void> {
    await Promise.all(
      expiredRevisions(owner, all, isLive).map((revision) => gone(this.#revisions.delete(owner, revision))),
    );
  }

  async #create(owner: T, wanted: ControllerRevision): Promise<ControllerRevision | undefined> {
    try {
      return await this.#revisions.create(owner, wanted);
    } catch (error) {
      if (!isReason(error, 'AlreadyExists')) throw error;
    }
    const { namespace, name } = wanted.metadata!;
    const { client } = this.#loop.context;
    const found = await client.get<ControllerRevision>(resources.controllerRevisions, { namespace, name: name! });
    // Use the existing revision if an earlier reconcile created it and the cache does not show it yet.
    if (controllerOf(found)?.uid === owner.metadata?.uid && isSameRevision(found, wanted)) return found;
    const collisionCount = (owner.status?.collisionCount ?? 0) + 1;
    await this.#loop.writeStatus(owner, { ...owner.status, collisionCount });
    return undefined;
  }
}

function isSelected({ spec }: Revisioned, { metadata }: ControllerRevision): boolean {
  return selects(spec?.selector, metadata?.labels);
}
