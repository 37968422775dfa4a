/** The `extenders` of a KubeSchedulerConfiguration: HTTP services that take part in scheduling. */
import { durationFromText } from '../../lib/cel/time.ts';
import { ConfigError } from '../../lib/config/config-error.ts';
import { type Field, type FieldsOf, largest, type Value } from '../../lib/config/fields.ts';

export interface ExtenderTls {
  readonly caFile?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
  /** The CA certificate, as base64-encoded PEM. `certData` and `keyData` use the same encoding. */
  readonly caData?: string;
  readonly certData?: string;
  readonly keyData?: string;
}

export interface ExtenderConfiguration {
  readonly urlPrefix: string;
  /** Each verb is appended to `urlPrefix`. If a verb is absent, that call is not made. */
  readonly filterVerb?: string;
  readonly prioritizeVerb?: string;
  readonly preemptVerb?: string;
  readonly bindVerb?: string;
  /** The weight of the extender's scores. */
  readonly weight?: number;
  /** Ignored: the scheme of `urlPrefix` decides. */
  readonly enableHTTPS?: boolean;
  readonly tlsConfig?: ExtenderTls & { readonly insecure?: boolean };
  /** The timeout of each call, such as `500ms`. Default: 5 s. */
  readonly httpTimeout?: string;
  /** The extender caches nodes and pods itself, and receives only their names or UIDs. */
  readonly nodeCacheCapable?: boolean;
  /**
   * The extender is called only for pods that request one of these resources. If absent or empty, it is called for all
   * pods.
   */
  readonly managedResources?: readonly { readonly name: string; readonly ignoredByScheduler?: boolean }[];
  /** If the extender fails, pods are scheduled without it. */
  readonly ignorable?: boolean;
}

const field = (value: Value): Field => ({ ...value, meaning: '' });
const text = field({ type: 'text' });
const yesOrNo = field({ type: 'boolean' });

const tlsFields: FieldsOf<ExtenderTls & { insecure: boolean }> = {
  insecure: yesOrNo,
  caFile: text,
  certFile: text,
  keyFile: text,
  caData: text,
  certData: text,
  keyData: text,
};

export const extenderFields: FieldsOf<ExtenderConfiguration> = {
  urlPrefix: { ...text, required: true },
  filterVerb: text,
  prioritizeVerb: text,
  preemptVerb: text,
  bindVerb: text,
  weight: field({ type: 'number', min: 0, max: largest }),
  enableHTTPS: yesOrNo,
  tlsConfig: field({ type: 'object', fields: tlsFields }),
  httpTimeout: text,
  nodeCacheCapable: yesOrNo,
  managedResources: field({
    type: 'list',
    of: { type: 'object', fields: { name: { ...text, required: true }, ignoredByScheduler: yesOrNo } },
  }),
  ignorable: yesOrNo,
};

/**
 * Checks the rules that the field schema cannot express.
 *
 * @throws ConfigError
 */
export function checkExtenders(extenders: readonly ExtenderConfiguration[], file: string): void {
  for (const [index, extender] of extenders.entries()) {
    const fail = (problem: string): never => {
      throw new ConfigError(`${file}: extenders[${index}]${problem}`);
    };
    const { urlPrefix, prioritizeVerb, weight = 0, httpTimeout, tlsConfig } = extender;
    const protocol = URL.parse(urlPrefix)?.protocol;
    if (protocol !== 'http:' && protocol !== 'https:')
      fail(`.urlPrefix is ${JSON.stringify(urlPrefix)}, but must begin with http:// or https://`);
    if (prioritizeVerb && weight === 0) fail(' has a prioritizeVerb: its weight must be 1 or more');
    if (tlsConfig?.insecure)
      fail(
        '.tlsConfig.insecure is not supported, because certificates are always checked: specify the CA with caFile or caData',
      );
    if (httpTimeout !== undefined && !(timeoutMsOf(httpTimeout) > 0))
      fail(`.httpTimeout is ${JSON.stringify(httpTimeout)}, but must be a positive duration such as 500ms or 5s`);
  }
  if (extenders.filter(({ bindVerb }) => bindVerb).length > 1)
    throw new ConfigError(`${file}: only one of the extenders can have a bindVerb`);
}

/** Parses a duration into milliseconds. Returns NaN if it is invalid. */
export function timeoutMsOf(text: string): number {
  try {
    return Number(durationFromText(text).nanos / 1_000_000n);
  } catch {
    return Number.NaN;
  }
}
