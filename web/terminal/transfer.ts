/** Copies files to and from a container, using programs that most images have. */
import { type Outcome, type Place, RemoteProcess } from './remote-process.ts';

export interface Path {
  /** The directory, with a trailing slash. */
  readonly folder: string;
  /** An empty name means the directory itself. */
  readonly name: string;
}

export function splitPath(path: string): Path {
  const trimmed = path.trim().replace(/(?<=.)\/+$/, '');
  const at = trimmed.lastIndexOf('/') + 1;
  return { folder: trimmed.slice(0, at) || './', name: trimmed.slice(at) };
}

/**
 * Downloads a file or a whole directory as a tar archive.
 *
 * @throws Error if tar is missing or fails, or the connection fails
 */
export async function download(
  place: Place,
  path: string,
  onProgress: (bytes: number) => void,
): Promise<{ readonly name: string; readonly archive: Blob }> {
  const { folder, name } = splitPath(path);
  const parts: Uint8Array<ArrayBuffer>[] = [];
  let bytes = 0;
  // The `./` prefix keeps a name that starts with a dash from being read as an option.
  const command = ['tar', 'cf', '-', '-C', folder, name ? `./${name}` : '.'];
  const process = new RemoteProcess({
    ...place,
    command,
    onOutput: (part) => {
      parts.push(part);
      bytes += part.length;
      onProgress(bytes);
    },
  });
  throwIfFailed(await process.ended, 'tar');
  return { name: `${name || place.pod}.tar`, archive: new Blob(parts, { type: 'application/x-tar' }) };
}

/**
 * Uploads a file into an existing directory, and replaces any file with the same name.
 *
 * @throws Error if the shell is missing or fails, or the connection fails
 */
export async function upload(
  place: Place,
  folder: string,
  file: File,
  onProgress: (bytes: number) => void,
): Promise<void> {
  const target = `${folder.trim().replace(/\/+$/, '')}/${file.name}`;
  const process = new RemoteProcess({
    ...place,
    command: ['sh', '-c', 'cat > "$1"', 'sh', target],
    stdin: true,
    onOutput: () => undefined,
  });
  let isOver = false;
  const ended = process.ended.finally(() => {
    isOver = true;
  });
  let bytes = 0;
  for await (const part of file.stream()) {
    if (isOver) break;
    await process.write(part);
    bytes += part.length;
    onProgress(bytes);
  }
  if (!isOver) await process.endInput();
  throwIfFailed(await ended, 'a shell');
}

function throwIfFailed({ exitCode, message }: Outcome, program: string): void {
  if (exitCode === 0) return;
  const isMissing = exitCode === undefined && /executable file not found|no such file or directory/i.test(message);
  throw new Error(isMissing ? `the container image has no ${program.replace(/^a /, '')}` : message);
}
