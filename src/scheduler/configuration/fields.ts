/** The supported fields of KubeSchedulerConfiguration (kubescheduler.config.k8s.io/v1). */
import { type Field, type Fields, largest, type Value } from '../../lib/config/fields.ts';
import { type ExtenderConfiguration, extenderFields } from '../extenders/configuration.ts';
import type { Plugin } from '../framework/plugin.ts';

/**
 * The plugin methods of each extension point. A method that computes state is disabled together with the methods that
 * use the state, so disabling either `preFilter` or `filter` disables both.
 */
export const extensionPoints = {
  preEnqueue: ['preEnqueue'],
  queueSort: ['compare'],
  preFilter: ['preFilter', 'filter', 'sharedBy', 'localBy'],
  filter: ['preFilter', 'filter', 'sharedBy', 'localBy'],
  postFilter: ['postFilter'],
  preScore: ['preScore', 'score', 'normalize'],
  score: ['preScore', 'score', 'normalize'],
  reserve: ['reserve', 'unreserve'],
  permit: ['permit'],
  preBind: ['preBind', 'preBindPreFlight'],
  bind: ['bind'],
  postBind: ['postBind'],
} satisfies Record<string, readonly (keyof Plugin)[]>;

export type ExtensionPoint = keyof typeof extensionPoints;

export interface PluginSet {
  readonly enabled?: readonly { readonly name: string; readonly weight?: number }[];
  readonly disabled?: readonly { readonly name: string }[];
}

export interface ProfileConfiguration {
  readonly schedulerName?: string;
  readonly percentageOfNodesToScore?: number;
  readonly plugins?: { readonly [Point in ExtensionPoint | 'multiPoint']?: PluginSet };
  readonly pluginConfig?: readonly { readonly name: string; readonly args?: Readonly<Record<string, unknown>> }[];
}

export interface SchedulerConfiguration {
  readonly percentageOfNodesToScore?: number;
  readonly profiles?: readonly ProfileConfiguration[];
  /** Shared by all profiles. */
  readonly extenders?: readonly ExtenderConfiguration[];
}

export const field = (value: Value): Field => ({ ...value, meaning: '' });
export const needed = (value: Value): Field => ({ ...field(value), required: true });
export const text: Value = { type: 'text' };
export const percent = field({ type: 'number', min: 0, max: 100 });
export const objects = (fields: Fields): Value => ({ type: 'list', of: { type: 'object', fields } });

const set = field({
  type: 'object',
  fields: {
    enabled: field(objects({ name: needed(text), weight: field({ type: 'number', min: 0, max: largest }) })),
    disabled: field(objects({ name: needed(text) })),
  },
});
export const configurationFields: Fields = {
  apiVersion: needed({ type: 'text', values: ['kubescheduler.config.k8s.io/v1'] }),
  kind: needed({ type: 'text', values: ['KubeSchedulerConfiguration'] }),
  percentageOfNodesToScore: percent,
  profiles: field(
    objects({
      schedulerName: field(text),
      percentageOfNodesToScore: percent,
      plugins: field({
        type: 'object',
        fields: Object.fromEntries(['multiPoint', ...Object.keys(extensionPoints)].map((point) => [point, set])),
      }),
      /** arguments.ts validates each entry's `args`. */
      pluginConfig: field(objects({ name: needed(text) })),
    }),
  ),
  extenders: field(objects(extenderFields)),
};
