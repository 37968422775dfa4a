/** Writes a container's log as the runtime does, and rotates it as the agent does. */
import { appendFileSync, mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';

export class ContainerWriter {
  readonly folder: string;
  readonly #attempt: number;
  #rotations = 0;

  constructor(root: string, pod: { namespace: string; name: string; uid: string }, container: string, attempt = 0) {
    this.folder = join(root, `${pod.namespace}_${pod.name}_${pod.uid}`, container);
    this.#attempt = attempt;
    mkdirSync(this.folder, { recursive: true });
  }

  get path(): string {
    return join(this.folder, `${this.#attempt}.log`);
  }

  write(lines: readonly string[], stream = 'stdout', tag = 'F'): void {
    const time = new Date().toISOString().replace('Z', '000001Z');
    appendFileSync(this.path, lines.map((line) => `${time} ${stream} ${tag} ${line}\n`).join(''));
  }

  /** Returns the rotated file's path. */
  rotate(): string {
    const rotated = `${this.path}.20260102-${String(this.#rotations++).padStart(9, '0')}`;
    renameSync(this.path, rotated);
    return rotated;
  }
}
