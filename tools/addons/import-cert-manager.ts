/**
 * Renders cert-manager's chart for the `certificates` add-on, with the settings of upstream's static manifests. Needs
 * `go` and `helm`:
 *
 *   node tools/addons/import-cert-manager.ts v1.21.3
 *
 * Afterwards, update the version and increment the revision in src/addons/built-in/certificates.ts.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';

const source = 'github.com/cert-manager/cert-manager';
const target = new URL('../../src/api/generated/cert-manager.json', import.meta.url);
const version = process.argv[2];
if (!version) throw new Error('usage: import-cert-manager.ts VERSION');

const work = mkdtempSync(join(tmpdir(), 'trimast-cert-manager-'));
const run = (program: string, ...args: string[]) =>
  execFileSync(program, args, { cwd: work, encoding: 'utf8', maxBuffer: 64 * 1024 * 1024 });
try {
  const module = JSON.parse(run('go', 'mod', 'download', '-json', `${source}@${version}`)) as { Dir: string };
  cpSync(join(module.Dir, 'deploy/charts/cert-manager'), join(work, 'chart'), { recursive: true });
  run('chmod', '-R', 'u+w', 'chart');
  // Replaces the version placeholders in the chart's source, as cert-manager's release process does.
  const chartFile = join(work, 'chart/Chart.yaml');
  writeFileSync(chartFile, JSON.stringify({ ...parse(readFileSync(chartFile, 'utf8')), version, appVersion: version }));
  const values = ['--set', 'creator=static,crds.enabled=true'];
  const release = ['cert-manager', 'chart', '--namespace', 'cert-manager', '--no-hooks'];
  const rendered = run(process.env.TRIMAST_HELM ?? 'helm', 'template', ...release, ...values);
  const objects = parseAllDocuments(rendered).flatMap((document) => document.toJS() ?? []);
  const credit = `Copyright The cert-manager Authors. Apache License 2.0. Rendered from the chart of ${source} ${version}.`;
  const lines = objects.map((object) => JSON.stringify(object)).join(',\n');
  writeFileSync(target, `{"credit":${JSON.stringify(credit)},"objects":[\n${lines}\n]}\n`);
} finally {
  rmSync(work, { recursive: true, force: true });
}
