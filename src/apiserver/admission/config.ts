/** `apiServer.admission` in master.json: the optional plugins, and the default Pod Security levels and exemptions. */
import { type Level, levels, policyOf } from '../../api/pod-security/policy.ts';
import { type FieldsOf, largest, type Value } from '../../lib/config/fields.ts';

export interface AdmissionConfig {
  readonly alwaysPullImages?: boolean | undefined;
  readonly denyServiceExternalIPs?: boolean | undefined;
  readonly eventRateLimits?: readonly EventRateLimit[] | undefined;
  readonly podSecurity?: PodSecurityConfig | undefined;
}

const limitTypes = ['Server', 'Namespace', 'User', 'SourceAndObject'] as const;

export interface EventRateLimit {
  readonly type: (typeof limitTypes)[number];
  readonly qps: number;
  readonly burst: number;
  readonly cacheSize?: number | undefined;
}

export interface PodSecurityConfig {
  readonly enforce?: Level | undefined;
  readonly audit?: Level | undefined;
  readonly warn?: Level | undefined;
  /** `latest` or `v1.MINOR`. */
  readonly version?: string | undefined;
  readonly exemptions?: PodSecurityExemptions | undefined;
}

export interface PodSecurityExemptions {
  readonly namespaces?: readonly string[] | undefined;
  readonly usernames?: readonly string[] | undefined;
  readonly runtimeClasses?: readonly string[] | undefined;
}

const texts: Value = { type: 'list', of: { type: 'text' } };
const positive = { type: 'number', min: 1, max: largest } as const;
const level = { type: 'text', values: levels, default: '`privileged`' } as const;

export const admissionFields = {
  alwaysPullImages: {
    type: 'boolean',
    default: 'false',
    meaning: 'Sets `imagePullPolicy: Always` in new pods, except for images under `trimast.local/`.',
  },
  denyServiceExternalIPs: { type: 'boolean', default: 'false', meaning: 'Refuses new `externalIPs` in Services.' },
  eventRateLimits: {
    type: 'list',
    meaning: 'Writes of Events that exceed any of these limits get status 429. Each master counts separately.',
    of: {
      type: 'object',
      fields: {
        type: {
          type: 'text',
          values: limitTypes,
          required: true,
          meaning: 'Whether the limit applies per server, namespace, user, or source and object.',
        },
        qps: { ...positive, required: true, meaning: 'Events per second.' },
        burst: { ...positive, required: true, meaning: 'The maximum number of events in a burst.' },
        cacheSize: {
          ...positive,
          max: 1_000_000,
          default: '4096',
          meaning: 'The maximum number of namespaces, users or sources that are tracked.',
        },
      } satisfies FieldsOf<EventRateLimit>,
    },
  },
  podSecurity: {
    type: 'object',
    meaning: "Default Pod Security levels. A namespace's labels override them.",
    fields: {
      enforce: { ...level, meaning: 'Pods that violate this level are refused.' },
      audit: { ...level, meaning: 'Violations of this level are recorded in the audit log.' },
      warn: {
        ...level,
        default: 'as `enforce`',
        meaning: 'Violations of this level are returned to the client as warnings.',
      },
      version: { type: 'text', default: '`latest`', meaning: 'Version of the standards, such as `v1.34`.' },
      exemptions: {
        type: 'object',
        meaning: 'Pods that match an exemption are not checked, regardless of namespace labels.',
        fields: {
          namespaces: { ...texts, meaning: 'Names of namespaces.' },
          usernames: {
            ...texts,
            meaning: 'Users whose own requests are exempt. Pods that controllers create are not.',
          },
          runtimeClasses: { ...texts, meaning: 'Values of `runtimeClassName`.' },
        } satisfies FieldsOf<PodSecurityExemptions>,
      },
    } satisfies FieldsOf<PodSecurityConfig>,
  },
} satisfies FieldsOf<AdmissionConfig>;

/** Returns the namespace labels that are equivalent to the configured defaults. */
export function defaultLabels(config: PodSecurityConfig): Readonly<Record<string, string>> {
  const labels: Record<string, string> = {};
  for (const mode of ['enforce', 'audit', 'warn'] as const) {
    const label = `pod-security.kubernetes.io/${mode}`;
    if (config[mode] !== undefined) labels[label] = config[mode];
    if (config.version !== undefined) labels[`${label}-version`] = config.version;
  }
  return labels;
}

/**
 * Checks the constraints that the field types cannot express.
 *
 * @throws Error
 */
export function checkAdmissionConfig({ podSecurity = {} }: AdmissionConfig): void {
  const [error] = policyOf(defaultLabels({ version: podSecurity.version })).errors;
  if (error)
    throw new Error(`admission.podSecurity.version must be "latest" or "v1.x", but is "${podSecurity.version}"`);
}
