/** Compiles the probes of several releases in one program, and returns those that fail. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { API, type Diagnostic } from 'typescript/unstable/sync';
import { type Modules, readModules } from '../check-released-exports.ts';
import { type InstalledTypes, type Probe, probeRelease } from './probes.ts';

export interface Incompatibility {
  readonly release: string;
  /** `path#name` or `path#Class.member`. */
  readonly subject: string;
  /** The compiler's explanation, from the outermost type to the cause. */
  readonly reasons: readonly string[];
}

const root = resolve(import.meta.dirname, '../..');

export function compareSignatures(
  releases: ReadonlyMap<string, Modules>,
  currentRoot: string,
  installedTypesOf: (release: string) => InstalledTypes,
): Incompatibility[] {
  const current = readModules(currentRoot);
  const directory = mkdtempSync(join(tmpdir(), 'trimast-signatures-'));
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
    return join(directory, path);
  };
  const api = new API({ cwd: directory });
  try {
    symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'));
    const probed = [...releases].map(([release, released]) => {
      const { modules, probes } = probeRelease(released, current, currentRoot, installedTypesOf(release));
      for (const [path, text] of modules) write(join(release, path), text);
      return { release, probes, file: write(join(release, 'probes.ts'), probes.map(({ code }) => code).join('\n')) };
    });
    const settings = { extends: join(root, 'tsconfig.json'), include: [], files: probed.map(({ file }) => file) };
    const project = write('tsconfig.json', JSON.stringify(settings));
    const { program } = api.updateSnapshot({ openProjects: [project] }).getProject(project)!;
    // Unlike tsc, the API checks single files. It resolves only the types that the probes need.
    return probed.flatMap(({ release, probes, file }) => {
      const diagnostics = [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
      return [...Map.groupBy(diagnostics, ({ pos }) => subjectAt(probes, pos))].map(([subject, [first]]) => ({
        release,
        subject,
        reasons: reasonsOf(first!),
      }));
    });
  } finally {
    api.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

function subjectAt(probes: readonly Probe[], offset: number): string {
  let end = 0;
  for (const { subject, code } of probes) {
    end += code.length + 1;
    if (offset < end) return subject;
  }
  throw new Error(`the compiler reported an error at offset ${offset}, after the last probe`);
}

function reasonsOf({ text, messageChain = [] }: Diagnostic): string[] {
  return [text.replace(/import\("[^)]*\)\./g, ''), ...messageChain.flatMap(reasonsOf)];
}
