/**
 * Reads partial configurations that a command takes as files, such as `--agent-config FILE`. Paths in them are relative
 * to the file.
 */
import { ConfigError } from '../../lib/config/config-error.ts';
import type { Fields } from '../../lib/config/fields.ts';
import { readConfig } from '../../lib/config/read-config.ts';
import type { AgentSettings } from '../../node-agent/config.ts';
import { agentSettingFields } from '../../node-agent/config-fields.ts';
import { settingsProblem } from '../../node-agent/config-rules.ts';
import { labelProblem } from '../../node-agent/node/registration.ts';
import { CliError } from '../cli-error.ts';

/** @throws CliError if the file holds anything but valid agent settings */
export function readAgentSettings(file: string): AgentSettings {
  const settings = readPart<AgentSettings>('--agent-config', file, agentSettingFields);
  const problem = newSettingsProblem(settings);
  if (problem) throw new CliError(`--agent-config configuration ${file}: ${problem}`, { exitCode: 2 });
  return settings;
}

export function newSettingsProblem(settings: AgentSettings): string | undefined {
  const labelProblems = Object.entries(settings.labels ?? {}).map(([key, value]) => labelProblem(key, value));
  return settingsProblem(settings) ?? labelProblems.find(Boolean);
}

/** Unknown fields are errors, because the file was written for this version. @throws CliError that names the field */
export function readPart<T>(option: string, file: string, fields: Fields): T {
  const refuse = (message: string, cause?: unknown) => new CliError(`${option} ${message}`, { cause, exitCode: 2 });
  try {
    return readConfig<T>(file, fields, (message) => {
      throw refuse(`${message} The top-level fields are ${Object.keys(fields).join(', ')}`);
    });
  } catch (cause) {
    throw cause instanceof ConfigError ? refuse(cause.message, cause) : cause;
  }
}
