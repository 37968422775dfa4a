/** The maximum number of concurrent requests. It is low, to leave browser connections free for the list's watch. */
const maxConcurrent = 4;

/**
 * Runs each item, continuing after failures, and starts no more once `signal` is aborted. An outcome is an empty string
 * or an error message.
 */
export async function runEach<T>(
  items: readonly T[],
  run: (item: T) => Promise<unknown>,
  onOutcome: (item: T, problem: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const waiting = [...items];
  const work = async () => {
    while (waiting.length > 0 && !signal.aborted) {
      const item = waiting.shift()!;
      const problem = await run(item).then(
        () => '',
        (error: Error) => error.message || 'The request failed.',
      );
      onOutcome(item, problem);
    }
  };
  await Promise.all(Array.from({ length: maxConcurrent }, work));
}
