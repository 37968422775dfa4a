/**
 * Keeps each node's files of this epoch (`../blobs/epoch-files.ts`) in line with the records, sending only what a node
 * is not known to have.
 */
import { Semaphore } from '../../lib/async/semaphore.ts';
import type { Logger } from '../../lib/logger.ts';
import type { NodeAddress } from '../blobs/node-store.ts';
import type { Digest } from '../digest.ts';
import { type ManifestCopy, placeCopies, type RegistryState } from '../reconcile/manifest-copy.ts';
import { type Disk, ifUnsupported, type SurveyOptions } from '../reconcile/survey.ts';
import { neededBlobs, neededKey } from './plan.ts';

const nodesAtOnce = 8;
const digestsPerRequest = 5_000;

/** The state that has been sent to a node. */
interface Sent {
  known: Set<Digest>;
  /** Manifest copy IDs by name. Undefined until the node has been listed. */
  manifests?: Map<string, string>;
}

type Options = Pick<SurveyOptions, 'store' | 'nodes'> & { readonly logger: Logger };

export class EpochSync {
  readonly #options: Options;
  readonly #turns = new Semaphore(nodesAtOnce);
  #sent = new Map<string, Sent>();

  constructor(options: Options) {
    this.#options = options;
  }

  /** Resets the tracked blob markers to what the disks contain. Manifest copies are listed again in the next run. */
  reset(disks: readonly Disk[]): void {
    const knownOf = ({ blobs }: Disk) => new Set([...blobs.keys()].filter((digest) => blobs.get(digest)?.isKnown));
    this.#sent = new Map(disks.map((disk) => [disk.node.name, { known: knownOf(disk) }]));
  }

  /** Returns false if a node could not be updated. */
  async run(state: RegistryState): Promise<boolean> {
    const { nodes, logger } = this.#options;
    const placed = placeCopies(state);
    const needed = neededBlobs(state.images);
    // Mark a blob as known only if a manifest references it. After a restore, an unreferenced blob may belong to a
    // manifest that the backup lacks.
    const held = state.blobs
      .filter(({ metadata, spec }) => needed.has(neededKey(metadata?.namespace, spec.digest)))
      .flatMap(({ spec }) => spec.nodes.map((node) => ({ node, digest: spec.digest })));
    const heldBy = Map.groupBy(held, ({ node }) => node);
    let isComplete = true;
    const sync = async (node: NodeAddress) => {
      const digests = new Set(heldBy.get(node.name)?.map(({ digest }) => digest));
      try {
        await this.#sync(node, digests, placed.get(node.name) ?? new Map()).catch(ifUnsupported);
      } catch (error) {
        isComplete = false;
        logger.warn(
          { node: node.name, reason: (error as Error).message },
          'cannot update the manifest copies and blob markers on a node',
        );
      }
    };
    const concerned = (await nodes()).filter(
      ({ name }) => heldBy.has(name) || placed.has(name) || this.#sent.has(name),
    );
    await Promise.all(concerned.map((node) => this.#turns.run(() => sync(node))));
    return isComplete;
  }

  async #sync(node: NodeAddress, digests: Set<Digest>, copies: ReadonlyMap<string, ManifestCopy>): Promise<void> {
    const { store } = this.#options;
    const sent = this.#sent.get(node.name) ?? { known: new Set() };
    this.#sent.set(node.name, sent);
    const unmarked = [...digests.difference(sent.known)];
    for (let at = 0; at < unmarked.length; at += digestsPerRequest)
      await store.markKnown?.(node, unmarked.slice(at, at + digestsPerRequest));
    sent.known = digests;
    sent.manifests ??= new Map(
      (await store.listManifests?.(node))?.filter(({ isCurrent }) => isCurrent).map(({ name, id }) => [name, id]),
    );
    for (const [name, copy] of copies) {
      const stored = sent.manifests.has(name) ? undefined : await store.putManifest?.(node, name, JSON.stringify(copy));
      if (stored) sent.manifests.set(name, stored.id);
    }
    for (const [name, id] of sent.manifests) {
      if (copies.has(name)) continue;
      await store.removeManifest?.(node, id);
      sent.manifests.delete(name);
    }
  }
}
