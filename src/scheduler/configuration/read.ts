/** Parses a KubeSchedulerConfiguration into profiles, each with its plugins, weights and arguments. */
import { checkFields } from '../../lib/config/check-fields.ts';
import { ConfigError } from '../../lib/config/config-error.ts';
import { readYaml } from '../../lib/yaml/index.ts';
import { checkExtenders } from '../extenders/configuration.ts';
import { Extenders } from '../extenders/extenders.ts';
import type { Enabled } from '../framework/framework.ts';
import type { Plugin } from '../framework/plugin.ts';
import { defaultPlugins, type PluginOptions } from '../plugins/index.ts';
import { schedulerName as defaultName } from '../pod-shape.ts';
import { checkArguments, optionsOf } from './arguments.ts';
import {
  configurationFields,
  type ExtensionPoint,
  extensionPoints,
  type PluginSet,
  type ProfileConfiguration,
  type SchedulerConfiguration,
} from './fields.ts';

/** The plugins and settings for the pods whose `spec.schedulerName` names this profile. */
export interface Profile {
  readonly schedulerName: string;
  readonly plugins: readonly Enabled[];
  readonly percentageOfNodesToScore?: number | undefined;
  /** The configured extenders, which all profiles share. */
  readonly extenders?: Extenders | undefined;
}

/** Creates fresh profiles for each scheduler instance, because plugins may hold state. */
export type MakeProfiles = (options: PluginOptions) => readonly Profile[];

export const defaultProfiles: MakeProfiles = (options) => [
  { schedulerName: defaultName, plugins: defaultPlugins(options) },
];

/**
 * Parses and validates the configuration. `file` is used in messages. `onUnknown` receives a message for each
 * unsupported field.
 *
 * @throws ConfigError
 */
export function readConfiguration(text: string, file: string, onUnknown: (message: string) => void): MakeProfiles {
  const found = parse(text, file) as SchedulerConfiguration;
  const options = { file, folder: '', onUnknown };
  const profiles = (found?.profiles ?? []).map((profile) => ({
    ...profile,
    pluginConfig: profile?.pluginConfig?.map((one) => ({ name: one?.name })),
  }));
  checkFields({ ...found, ...(found?.profiles && { profiles }) }, configurationFields, options);
  for (const { pluginConfig } of found.profiles ?? []) {
    for (const { name, args = {} } of pluginConfig ?? []) checkArguments(name, args, file, onUnknown);
  }
  checkExtenders(found.extenders ?? [], file);
  const make: MakeProfiles = (tools) => {
    const extenders = found.extenders?.length ? new Extenders(found.extenders) : undefined;
    return (found.profiles ?? [{}]).map((profile) => makeProfile(profile, found, extenders, tools, file));
  };
  checkNames(make({}), file);
  return make;
}

function parse(text: string, file: string): unknown {
  try {
    return readYaml(text);
  } catch (error) {
    throw new ConfigError(`${file}: ${(error as Error).message}`, { cause: error });
  }
}

function checkNames(profiles: readonly Profile[], file: string): void {
  const names = profiles.map(({ schedulerName }) => schedulerName);
  const twice = names.find((name, index) => names.indexOf(name) !== index);
  if (twice !== undefined) throw new ConfigError(`${file}: two profiles have the schedulerName "${twice}"`);
}

function makeProfile(
  { schedulerName = defaultName, plugins: sets = {}, pluginConfig, percentageOfNodesToScore }: ProfileConfiguration,
  common: SchedulerConfiguration,
  extenders: Extenders | undefined,
  tools: PluginOptions,
  file: string,
): Profile {
  const own = optionsOf(Object.fromEntries((pluginConfig ?? []).map((one) => [one.name, one.args ?? {}])));
  const ofExtenders = (common.extenders ?? []).flatMap(({ managedResources = [] }) =>
    managedResources.filter((one) => one.ignoredByScheduler).map(({ name }) => name),
  );
  const ignoredResources = [...(own.ignoredResources ?? []), ...ofExtenders];
  // If DynamicResources is disabled, pass no devices, so that NodeResourcesFit checks extended resources itself.
  const allocates = isOn('DynamicResources', sets.filter, isOn('DynamicResources', sets.multiPoint, true));
  const known = defaultPlugins({ ...tools, ...own, ignoredResources, devices: allocates ? tools.devices : undefined });
  const names = new Set(known.map(({ plugin }) => plugin.name));
  for (const { enabled = [] } of Object.values(sets)) {
    const stranger = enabled.find(({ name }) => !names.has(name));
    if (stranger) {
      throw new ConfigError(
        `${file}: there is no plugin "${stranger.name}"; the available plugins are ${[...names].join(', ')}`,
      );
    }
  }
  const plugins = known
    .map((one) => configured(one, sets))
    .map(({ plugin, weight }) => ({ plugin: extenders?.bindThrough(plugin) ?? plugin, weight }));
  if (!plugins.some(({ plugin }) => plugin.compare)) throw new ConfigError(`${file}: no queueSort plugin is enabled`);
  return {
    schedulerName,
    plugins,
    extenders,
    percentageOfNodesToScore: percentageOfNodesToScore ?? common.percentageOfNodesToScore,
  };
}

function isOn(name: string, set: PluginSet | undefined, otherwise: boolean): boolean {
  if (set?.enabled?.some((one) => one.name === name)) return true;
  return set?.disabled?.some((one) => one.name === name || one.name === '*') ? false : otherwise;
}

/** Returns the plugin without its disabled extension points, and with its configured weight. */
function configured({ plugin, weight }: Enabled, sets: NonNullable<ProfileConfiguration['plugins']>): Enabled {
  const { name } = plugin;
  const everywhere = isOn(name, sets.multiPoint, true);
  const kept: Partial<Record<keyof Plugin, unknown>> = { ...plugin };
  for (const [point, methods] of Object.entries(extensionPoints)) {
    if (!isOn(name, sets[point as ExtensionPoint], everywhere)) for (const method of methods) delete kept[method];
  }
  const weightOf = (set: PluginSet | undefined) => set?.enabled?.find((one) => one.name === name)?.weight;
  return { plugin: kept as unknown as Plugin, weight: weightOf(sets.score) || weightOf(sets.multiPoint) || weight };
}
