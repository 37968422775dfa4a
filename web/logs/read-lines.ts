/** Splits a log stream into batches of complete lines. */

/** An unterminated line is yielded in parts once it exceeds this length. */
const maxPendingCharacters = 1_000_000;

export async function* readLines(body: ReadableStream<Uint8Array<ArrayBuffer>>): AsyncGenerator<string[]> {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) break;
      const lines = (rest + value).split('\n');
      rest = lines.pop()!;
      if (rest.length > maxPendingCharacters) {
        lines.push(rest);
        rest = '';
      }
      if (lines.length > 0) yield lines;
    }
    if (rest !== '') yield [rest];
  } finally {
    await reader.cancel().catch(() => undefined);
  }
}
