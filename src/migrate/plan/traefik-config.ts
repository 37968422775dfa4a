/** The ingress add-on is not a Helm chart, so the values that configure k3s' Traefik have no effect in the target. */
import type { HelmChartConfig } from '../../addons/helm/types.ts';
import { readYaml } from '../../lib/yaml/index.ts';
import { chartConfigType, chartType } from './charts.ts';
import type { PlanContext } from './context.ts';

export const traefikConfigId = `${chartConfigType}/kube-system/traefik`;
const maxSettingChars = 200;
const restrictsAccess =
  /middleware|allowlist|whitelist|sourcerange|trustedips|auth|tls|redirect|expose|hostip|loadbalancer|service\.(type|annotations|enabled)|networkpolicy|plugin|asdefault|namespaces|ingressclass/i;
/** Matches the settings whose values are hidden, because the report may end up in a log. */
const isConfidential = /^env\b|\.(string)?data\.|authorization|token|secret|passw|key|credential|hmac|users/i;

/**
 * Reports the Traefik settings that would be lost.
 *
 * @param selected the IDs of the copied objects. If they include a user's own `traefik` chart and its config, no values
 * are lost
 */
export function checkTraefikConfig(selected: ReadonlySet<string>, { source, options, findings }: PlanContext): void {
  const config = source.get(traefikConfigId)?.object as HelmChartConfig | undefined;
  if (!config || (selected.has(`${chartType}/kube-system/traefik`) && selected.has(traefikConfigId))) return;
  const { valuesContent = '', values, valuesSecrets = [] } = config.spec ?? {};
  const { access = [], other = [] } = Object.groupBy(
    [...settingsIn(valuesContent), ...flatten(values, '')],
    (setting) => (restrictsAccess.test(setting) ? 'access' : 'other'),
  );
  const unknown = valuesSecrets.map(({ name }) => `the values in the Secret kube-system/${name}`);
  const lost =
    'The HelmChartConfig kube-system/traefik has no effect in the target, so any access restrictions that it sets are lost';
  const remedy =
    'Set these values on the ingress add-on (see docs/use/website.md), and confirm with --drop-traefik-config';
  for (const subject of [...[...access, ...unknown].map((one) => `MAY RESTRICT ACCESS: ${one}`), ...other])
    if (options.dropTraefikConfig)
      findings.add('warning', `${lost} unless the ingress add-on has these values`, subject);
    else findings.add('blocker', `${lost}. ${remedy}`, subject);
}

function settingsIn(yaml: string): string[] {
  try {
    return flatten(readYaml(yaml), '');
  } catch {
    return ['valuesContent, which is not valid YAML and may hold middlewares'];
  }
}

/** One line for each scalar: `ports.web.port: 8000`. */
function flatten(value: unknown, path: string): string[] {
  if (value === undefined || (value === null && path === '')) return [];
  if (Array.isArray(value)) return value.flatMap((element) => flatten(element, path));
  if (typeof value === 'object' && value !== null)
    return Object.entries(value).flatMap(([key, inner]) => flatten(inner, path ? `${path}.${key}` : key));
  const text = String(value);
  const flag = /^--[^=]*=/.exec(text)?.[0] ?? '';
  const shown = isConfidential.test(`${path} ${flag}`) ? `${flag}(hidden)` : text;
  return [`${path}: ${shown}`.replace(/[\s\p{Cc}]+/gu, ' ').slice(0, maxSettingChars)];
}
