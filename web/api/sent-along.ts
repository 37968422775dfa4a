/**
 * API responses that were embedded in the page, keyed by request path, so that the first view needs no request. Each is
 * used once; later requests go to the server.
 */
export type Answers = Readonly<Record<string, unknown>>;

let answers = new Map<string, unknown>();

/** Replaces all embedded responses. */
export function keepSentAlong(next: Answers): void {
  answers = new Map(Object.entries(next));
}

/** Returns the embedded response without consuming it, or undefined if there is none. */
export function seeSentAlong<T>(path: string): T | undefined {
  return answers.get(path) as T | undefined;
}

export function takeSentAlong<T>(path: string): T | undefined {
  const answer = seeSentAlong<T>(path);
  answers.delete(path);
  return answer;
}
