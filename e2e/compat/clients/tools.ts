/**
 * Finds Go and Helm, builds the Go test programs, and installs Python packages. An unavailable tool is usually returned
 * as `missing` with the reason, so that the tests that need it can be skipped.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

export type Tool = { readonly file: string } | { readonly missing: string };

const buildTimeoutMs = 15 * 60_000;
const installTimeoutMs = 5 * 60_000;
/** The version of the Kubernetes client library that the Python test program was written for. */
const kubernetesClient = 'kubernetes==34.1.0';

/** Uses only the Go that TRIMAST_GO names, not one on PATH, because the first build of these programs takes minutes. */
export function findGo(): Tool {
  const file = process.env.TRIMAST_GO;
  if (!file) return { missing: 'TRIMAST_GO names no Go' };
  const ran = spawnSync(file, ['version'], { encoding: 'utf8' });
  return ran.status === 0 ? { file } : { missing: `TRIMAST_GO: ${file} is no Go` };
}

/**
 * Builds the programs in `go/` into `folder`. Returns `missing` if Go cannot fetch the modules, and throws on any other
 * failure.
 */
export function buildGoPrograms(go: string, folder: string): Tool {
  const built = spawnSync(go, ['build', '-o', `${folder}/`, './...'], {
    cwd: join(import.meta.dirname, 'go'),
    encoding: 'utf8',
    timeout: buildTimeoutMs,
    env: { ...process.env, GOFLAGS: '-mod=readonly', CGO_ENABLED: '0' },
  });
  if (built.status === 0) return { file: folder };
  if (/dial tcp|no such host|module lookup disabled|i\/o timeout|404 Not Found/.test(built.stderr)) {
    return { missing: 'Go cannot fetch the modules that it needs' };
  }
  throw new Error(`go build failed:\n${built.stderr}`);
}

/**
 * Creates a Python virtual environment in `folder` with these packages (default: the Kubernetes client), or reports why
 * it cannot.
 */
export function installPythonClient(folder: string, ...packages: readonly string[]): Tool {
  const python = process.env.TRIMAST_PYTHON ?? 'python3';
  const venv = spawnSync(python, ['-m', 'venv', folder], { encoding: 'utf8' });
  if (venv.status !== 0) return { missing: 'no Python 3 with venv: name one with TRIMAST_PYTHON' };
  const file = join(folder, 'bin/python');
  const wanted = packages.length > 0 ? packages : [kubernetesClient];
  const installed = spawnSync(file, ['-m', 'pip', 'install', '--quiet', '--only-binary', ':all:', ...wanted], {
    encoding: 'utf8',
    timeout: installTimeoutMs,
  });
  return installed.status === 0 ? { file } : { missing: `pip cannot install ${wanted.join(' and ')}` };
}

/** Finds Helm 3 through TRIMAST_HELM or PATH. */
export function findHelm(): Tool {
  const file = process.env.TRIMAST_HELM ?? 'helm';
  if (file.includes('/') && !existsSync(file)) throw new Error(`TRIMAST_HELM: there is no ${file}`);
  try {
    const version = execFileSync(file, ['version', '--short'], { encoding: 'utf8' });
    return version.startsWith('v3.') ? { file } : { missing: `${file} is Helm ${version.trim()}, not 3` };
  } catch {
    return { missing: 'no Helm 3: name it with TRIMAST_HELM, or put `helm` on PATH' };
  }
}
