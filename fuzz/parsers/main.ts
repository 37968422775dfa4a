/** Fuzzes the parsers that face the network: `node fuzz/parsers/main.ts --seconds 600 [PARSER…]`. See ../README.md. */
import { parseArgs } from 'node:util';
import { supervise } from './supervise.ts';
import { type ParserName, parserNames } from './types.ts';

const progressEveryMs = 60_000;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: 'string', default: '20' },
    seed: { type: 'string', default: '1' },
    cases: { type: 'string', default: String(2 ** 31 - 1) },
    'max-memory-mib': { type: 'string', default: '512' },
  },
});

function refuse(problem: string): never {
  console.error(problem);
  process.exit(2);
}

function numberOf(flag: keyof typeof values): number {
  const value = Number(values[flag]);
  return Number.isSafeInteger(value) && value > 0 ? value : refuse(`--${flag} needs a whole number above 0`);
}

for (const name of positionals)
  if (!parserNames.includes(name as ParserName)) refuse(`no parser "${name}": there are ${parserNames.join(', ')}`);

for (const name of positionals.length > 0 ? positionals : parserNames) {
  const job = {
    module: new URL(`./targets/${name}.ts`, import.meta.url).href,
    seed: numberOf('seed'),
    maxCases: numberOf('cases'),
    durationMs: 1_000 * numberOf('seconds'),
    maxMemoryMib: numberOf('max-memory-mib'),
    maxGrowthMib: 32,
    hangMs: 30_000,
  };
  let toldMs = performance.now();
  const { cases, outcomes, growthMib, findings } = await supervise(job, (report) => {
    if (performance.now() - toldMs < progressEveryMs) return;
    toldMs = performance.now();
    console.log(`${name}: ${report.cases} cases so far`);
  });
  console.log(`${name}: ${cases} cases, ${findings.length} findings, memory grew by ${growthMib.toFixed(1)} MiB`);
  for (const outcome of Object.keys(outcomes).sort()) console.log(`  ${outcome}: ${outcomes[outcome]}`);
  for (const { kind, seed, detail } of findings) {
    const repeat = kind === 'growth' ? `--seed ${job.seed} --cases ${cases}` : `--seed ${seed} --cases 1`;
    console.log(`${kind.toUpperCase()} (repeat with: ${repeat} ${name})\n${detail}`);
    process.exitCode = 1;
  }
}
