/** Compares Trimast's result with that of the Go libraries. */
import { isDeepStrictEqual } from 'node:util';
import type { Answer, Topic } from './types.ts';

export interface Difference {
  readonly topic: string;
  readonly input: unknown;
  readonly ours: Answer;
  readonly theirs: Answer;
}

export function ourAnswer(topic: Topic, input: unknown): Answer {
  try {
    return { value: plain(topic.answer(plain(input))) };
  } catch (error) {
    return { error: error instanceof Error ? error.message : String(error) };
  }
}

/** Returns the difference, or undefined if the results are equal or both are errors. */
export function compare(topic: Topic, input: unknown, opinion: Answer): Difference | undefined {
  const ours = ourAnswer(topic, input);
  const theirs = 'value' in opinion && topic.opinion ? { value: plain(topic.opinion(opinion.value, input)) } : opinion;
  const same =
    'value' in ours && 'value' in theirs
      ? isDeepStrictEqual(ours.value, theirs.value)
      : !('value' in ours || 'value' in theirs);
  return same ? undefined : { topic: topic.name, input, ours, theirs };
}

/** Normalizes a value by a round trip through JSON. */
const plain = (value: unknown): unknown => JSON.parse(JSON.stringify(value ?? null));
