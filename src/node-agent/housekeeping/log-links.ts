/**
 * Maintains kubelet's `/var/log/containers`, where log collectors find each container's log through a link named
 * `POD_NAMESPACE_CONTAINER-ID.log`.
 */
import { mkdir, readdir, readlink, rm, stat, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Logger } from '../../lib/logger.ts';

const maxFileNameLength = 255;

export interface ContainerLog {
  readonly pod: { readonly name: string; readonly namespace: string };
  readonly container: { readonly name: string; readonly id: string };
  readonly path: string;
}

export class LogLinks {
  readonly #directory: string;
  readonly #logsRoot: string;
  readonly #logger: Logger;

  constructor(directory: string, logsRoot: string, logger: Logger) {
    this.#directory = directory;
    this.#logsRoot = logsRoot;
    this.#logger = logger;
  }

  /** Creates the link. A failure is only logged: the container runs without the link, and `reconcile` tries again. */
  async add(log: ContainerLog): Promise<void> {
    try {
      await mkdir(this.#directory, { recursive: true, mode: 0o755 });
      await symlink(resolve(log.path), join(this.#directory, linkName(log)));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EEXIST' && (await exists(log.path))) return;
      this.#logger.warn(
        { err: error, path: log.path },
        'cannot create the symlink to the container log; log collectors will not find the log until a retry succeeds',
      );
    }
  }

  /** Adds the missing links of `logs`. Removes other links only if they point to a deleted file below our pod logs. */
  async reconcile(logs: readonly ContainerLog[]): Promise<void> {
    await mkdir(this.#directory, { recursive: true, mode: 0o755 });
    const others = new Set(await readdir(this.#directory));
    for (const log of logs) if (!others.delete(linkName(log)) && (await exists(log.path))) await this.add(log);
    await removeStaleLinks(this.#directory, others, this.#logsRoot);
  }
}

/** Removes the entries in `names` that are links to a deleted file below `logsRoot`. */
export async function removeStaleLinks(directory: string, names: Iterable<string>, logsRoot: string): Promise<void> {
  for (const name of names) {
    const link = join(directory, name);
    const target = await readlink(link).catch(() => '');
    if (target.startsWith(`${resolve(logsRoot)}/`) && !(await exists(target))) await rm(link, { force: true });
  }
}

/** If the name is too long, the pod name is truncated. The ID must stay, or a restarted container would get no link. */
function linkName({ pod, container }: ContainerLog): string {
  const rest = `_${pod.namespace}_${container.name}-${container.id}.log`;
  return `${pod.name.slice(0, maxFileNameLength - rest.length)}${rest}`;
}

function exists(path: string): Promise<boolean> {
  return stat(path).then(
    () => true,
    ({ code }: NodeJS.ErrnoException) => code !== 'ENOENT',
  );
}
