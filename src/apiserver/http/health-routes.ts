/**
 * Serves named health checks at `/livez`, `/readyz` and `/healthz` in Kubernetes' text format (`?verbose`,
 * `?exclude=NAME`, `/readyz/NAME`), and as metrics at `/metrics/slis`.
 */
import { lifelineHeader } from '../../lib/cluster-protocol/lifeline.ts';
import { formatMasters, type KnownMasters, mastersHeader } from '../../lib/cluster-protocol/masters-header.ts';
import { HealthMetrics } from '../../lib/metrics/health-metrics.ts';
import { textContentType } from '../../lib/metrics/registry.ts';
import { identities } from '../types.ts';
import type { Exchange } from './exchange.ts';

/** Returns undefined if the check passes, otherwise a description of the problem. */
export type HealthCheck = () => string | undefined | Promise<string | undefined>;

export type HealthChecks = Readonly<Record<string, HealthCheck>>;

export interface HealthOptions {
  /**
   * The liveness checks, which pass while the process works or can recover on its own. A failure calls for a restart.
   */
  readonly livez: HealthChecks;
  /** The readiness checks, which pass while the server should receive requests. */
  readonly readyz: HealthChecks;
  /**
   * The port whose connections are reset as soon as this process exits. It is sent in a response header. See
   * src/lib/cluster-protocol/lifeline.ts.
   */
  readonly lifelinePort?: number | undefined;
  /**
   * Returns the list of masters, which is sent to load balancers in a response header. See
   * src/lib/cluster-protocol/masters-header.ts.
   */
  readonly masters?: (() => KnownMasters) | undefined;
}

const healthMetrics = new HealthMetrics();

export function createHealthRoutes(
  options: HealthOptions,
): (exchange: Exchange, path: string) => Promise<void> | undefined {
  const lifeline = options.lifelinePort ? { [lifelineHeader]: String(options.lifelinePort) } : {};
  const headersFor = (exchange: Exchange): Record<string, string> => {
    const { masters } = options;
    if (!masters || !exchange.context.user.groups.includes(identities.loadBalancersGroup)) return lifeline;
    return { ...lifeline, [mastersHeader]: formatMasters(masters()) };
  };
  return (exchange, path) => {
    const [endpoint, ...parts] = path.split('/').filter((part) => part !== '');
    // Check names may contain slashes: /readyz/poststarthook/rbac/bootstrap-roles.
    const name = parts.length > 0 ? parts.join('/') : undefined;
    // In Kubernetes, the older /healthz differs from /livez by only a few checks. Here they are the same.
    const all =
      endpoint === 'readyz'
        ? options.readyz
        : endpoint === 'livez' || endpoint === 'healthz'
          ? options.livez
          : undefined;
    if (path === '/metrics/slis') return sendMetrics(exchange, options);
    if (!all || endpoint === undefined) return undefined;
    const checks: HealthChecks = { ping: () => undefined, log: () => undefined, ...all };
    const headers = headersFor(exchange);
    if (name === undefined) return answer(exchange, endpoint, checks, headers);
    const check = Object.hasOwn(checks, name) ? checks[name] : undefined;
    return check && answer(exchange, endpoint, { [name]: check }, headers);
  };
}

async function answer(
  exchange: Exchange,
  endpoint: string,
  checks: HealthChecks,
  headers: Record<string, string>,
): Promise<void> {
  const excluded = new Set(exchange.query.getAll('exclude'));
  const lines: string[] = [];
  let failed = false;
  for (const [name, check] of Object.entries(checks)) {
    if (excluded.has(name)) {
      lines.push(`[+]${name} excluded: ok`);
      continue;
    }
    const problem = await run(check);
    if (problem !== undefined) failed = true;
    lines.push(problem === undefined ? `[+]${name} ok` : `[-]${name} failed: ${problem}`);
  }
  const unknown = [...excluded].filter((name) => !Object.hasOwn(checks, name));
  if (unknown.length > 0) {
    const names = unknown.map((name) => JSON.stringify(name)).join(',');
    lines.push(`warn: some health checks cannot be excluded: no matches for ${names}`);
  }
  const verbose = exchange.query.has('verbose');
  const text = failed
    ? `${lines.join('\n')}\n${endpoint} check failed\n`
    : verbose
      ? `${lines.join('\n')}\n${endpoint} check passed\n`
      : 'ok';
  await exchange.send(failed ? 500 : 200, 'text/plain; charset=utf-8', Buffer.from(text), headers);
}

async function sendMetrics(exchange: Exchange, options: HealthOptions): Promise<void> {
  const results = (['livez', 'readyz'] as const).flatMap((type) =>
    Object.entries(options[type]).map(async ([name, check]) => ({ name, type, ok: (await run(check)) === undefined })),
  );
  await exchange.send(200, textContentType, Buffer.from(healthMetrics.text(await Promise.all(results))));
}

/** Whether all checks pass. A check that throws counts as failed. */
export async function allPass(checks: HealthChecks): Promise<boolean> {
  const problems = await Promise.all(Object.values(checks).map(run));
  return problems.every((problem) => problem === undefined);
}

async function run(check: HealthCheck): Promise<string | undefined> {
  try {
    return await check();
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
