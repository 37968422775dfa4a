/**
 * Compares Trimast's results on generated cases with those of the official Go libraries:
 *
 *   TRIMAST_GO=go node fuzz/second-opinion/main.ts [--cases 5000] [--seed 1] [--show 3]
 *     [--program FILE] [--out FILE] [TOPIC...]
 *   TRIMAST_GO=go node fuzz/second-opinion/main.ts --cases 300 --record
 *
 * `--program` uses a Go program that is already built. `--out` writes the differences as JSON lines. `--record` saves
 * the Go results for `recorded.test.ts`.
 */
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect, parseArgs } from 'node:util';
import { gzipSync } from 'node:zlib';
import { Prng } from '../../src/lib/prng.ts';
import { compare } from './compare.ts';
import { ask, buildProgram } from './go-program.ts';
import { topics } from './topics/index.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    cases: { type: 'string', default: '5000' },
    seed: { type: 'string', default: '1' },
    program: { type: 'string' },
    show: { type: 'string', default: '3' },
    out: { type: 'string' },
    record: { type: 'boolean', default: false },
  },
});

const scratch = mkdtempSync(join(tmpdir(), 'trimast-opinion-'));
let failed = false;
const recorded: Record<string, object[]> = {};
try {
  const program = values.program ?? join(scratch, 'second-opinion');
  if (!values.program) buildProgram(process.env.TRIMAST_GO ?? 'go', program);
  for (const topic of topics) {
    if (positionals.length > 0 && !positionals.includes(topic.name)) continue;
    const prng = new Prng(Number(values.seed));
    const inputs = Array.from({ length: Number(values.cases) }, () => topic.make(prng));
    const opinions = await ask(program, topic.name, topic.question ? inputs.map(topic.question) : inputs);
    if (opinions.length !== inputs.length) throw new Error(`${opinions.length} answers to ${inputs.length} cases`);
    const differences = inputs.flatMap((input, index) => compare(topic, input, opinions[index]!) ?? []);
    const accepted = opinions.filter((one) => 'value' in one).length;
    console.log(`${topic.name}: ${inputs.length} cases, ${accepted} accepted, ${differences.length} differences`);
    for (const one of differences.slice(0, Number(values.show)))
      console.log(inspect(one, { depth: 30, breakLength: 160 }));
    for (const one of differences) if (values.out) appendFileSync(values.out, `${JSON.stringify(one)}\n`);
    recorded[topic.name] = inputs.map((input, index) => ({ input, answer: opinions[index]! }));
    failed ||= differences.length > 0;
  }
  if (values.record) {
    writeFileSync(new URL('./recorded.json.gz', import.meta.url), gzipSync(JSON.stringify(recorded), { level: 9 }));
  }
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
process.exitCode = failed ? 1 : 0;
