/** Writes numbered JSON lines in a container runtime's log format, to `DIR/pods/default_N_N/main/0.log`. */
import { appendFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';

export class LogWriter {
  readonly #files: readonly string[];
  /** The number of lines written so far for each container. */
  written = 0;

  constructor(folder: string, containers: number) {
    this.#files = Array.from({ length: containers }, (_, i) => {
      const own = join(folder, 'pods', `default_${i}_${i}`, 'main');
      mkdirSync(own, { recursive: true });
      return join(own, '0.log');
    });
  }

  /**
   * Appends until each container has written `count` lines. The lines contain the container's index, because the
   * OpenTelemetry Collector treats files with the same beginning as one file.
   */
  writeUntil(count: number): void {
    if (count <= this.written) return;
    const time = new Date().toISOString().replace('Z', '123456Z');
    for (const [index, file] of this.#files.entries()) {
      let text = '';
      for (let number = this.written; number < count; number++)
        text += `${time} stdout F {"level":"info","number":${number},"msg":"something happened to somebody at place ${index}"}\n`;
      appendFileSync(file, text);
    }
    this.written = count;
  }
}
