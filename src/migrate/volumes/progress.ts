import { formatBytes } from './size.ts';

const progressIntervalMs = 5_000;

export async function* withProgress(
  chunks: AsyncIterable<Buffer>,
  totalBytes: number,
  tell: (text: string) => void,
): AsyncIterable<Buffer> {
  let bytes = 0;
  let toldMs = performance.now();
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (performance.now() - toldMs >= progressIntervalMs) {
      toldMs = performance.now();
      tell(`${formatBytes(bytes)} of about ${formatBytes(totalBytes)}`);
    }
    yield chunk;
  }
}
