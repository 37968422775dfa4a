/**
 * A topic is a behavior that the official Go libraries also implement. It generates cases from a seed, and computes
 * Trimast's result for each.
 */
import type { Prng } from '../../src/lib/prng.ts';

/** An error counts as a result. Error messages are not compared. */
export type Answer = { readonly value: unknown } | { readonly error: string };

export interface Topic<Input = unknown> {
  /** The topic's name in `go/main.go`. */
  readonly name: string;
  make(prng: Prng): Input;
  /** Returns Trimast's result. Throws if the input is rejected. */
  answer(input: Input): unknown;
  /** Builds the Go program's input, if it needs more than the case itself. */
  question?(input: Input): unknown;
  /** Reduces the Go program's output to the part that is compared. */
  opinion?(value: unknown, input: Input): unknown;
}
