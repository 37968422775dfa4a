/**
 * Compares Trimast with recorded results of the official Go libraries, so it needs no Go. `main.ts --record` updates
 * the recording.
 */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { compare } from './compare.ts';
import { topics } from './topics/index.ts';
import type { Answer } from './types.ts';

type Recorded = Readonly<Record<string, readonly { readonly input: unknown; readonly answer: Answer }[]>>;

const recorded: Recorded = JSON.parse(
  gunzipSync(readFileSync(new URL('./recorded.json.gz', import.meta.url))).toString(),
);

it.each(topics)('$name: results match those recorded from the Go libraries', (topic) => {
  const cases = recorded[topic.name] ?? [];
  expect(cases.length).toBeGreaterThan(100);
  expect(cases.flatMap(({ input, answer }) => compare(topic, input, answer) ?? []).slice(0, 3)).toEqual([]);
});
