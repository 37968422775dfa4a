/**
 * Writes `src/api/generated/gateway-api-crds.json` from the standard channel of the Go module
 * `sigs.k8s.io/gateway-api`, whose directory `go mod download -json sigs.k8s.io/gateway-api@v1.5.1` prints:
 *
 *   node tools/addons/gateway-api-crds.ts MODULE-DIRECTORY
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readDocuments } from '../../src/lib/yaml/index.ts';

const [directory] = process.argv.slice(2);
if (!directory) throw new Error('pass the directory of the Go module sigs.k8s.io/gateway-api as the argument');
const definitions = globSync(join(directory, 'config/crd/standard/*.yaml'))
  .sort()
  .flatMap((file) => readDocuments(readFileSync(file, 'utf8')).map(({ value }) => value as Record<string, unknown>))
  .filter(({ kind }) => kind === 'CustomResourceDefinition')
  .map(({ status: _, ...definition }) => definition);
const credit = 'Gateway API, standard channel. Copyright The Kubernetes Authors. Apache License 2.0.';
const target = new URL('../../src/api/generated/gateway-api-crds.json', import.meta.url);
writeFileSync(target, `${JSON.stringify({ credit, definitions })}\n`);
