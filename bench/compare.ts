/**
 * Produces the published comparison of Trimast with etcd and Kubernetes:
 *
 *   ./trimast bench compare [SECTION...] [--rounds N] [--limit-minutes N] [--without-peers]
 *
 * A section is `store`, `api`, or a cluster size as NODESxPODS. `--limit-minutes` (default 60) limits the wait for a
 * cluster's pods. With TRIMAST_KEEP=1 the results replace those in the repository. README.md describes the method.
 */
import { parseArgs } from 'node:util';
import { compare } from './compare/run.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string' }, 'limit-minutes': { type: 'string' }, 'without-peers': { type: 'boolean' } },
});

function count(option: 'rounds' | 'limit-minutes'): number | undefined {
  const text = values[option];
  if (text !== undefined && !/^[1-9]\d*$/.test(text)) throw new Error(`--${option} must be a positive integer`);
  return text === undefined ? undefined : Number(text);
}

await compare({
  sections: positionals.length > 0 ? positionals : ['store', 'api', '100x3000', '1000x30000'],
  rounds: count('rounds'),
  limitMinutes: count('limit-minutes'),
  withoutPeers: values['without-peers'],
});
