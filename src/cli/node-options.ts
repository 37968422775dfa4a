/** The settings of a new node, from `--agent-config`, `--node-label` and `--node-taint`. */
import type { AgentSettings } from '../node-agent/config.ts';
import { labelProblem, parseTaints } from '../node-agent/node/registration.ts';
import { CliError } from './cli-error.ts';
import { readAgentSettings } from './host/read-part.ts';

export interface NodeOptions {
  /** The path of an agent settings file. */
  readonly agentConfig?: string | undefined;
  /** The settings from a setup file, in place of `agentConfig`. */
  readonly agent?: AgentSettings | undefined;
  readonly nodeLabel?: readonly string[] | undefined;
  readonly nodeTaint?: readonly string[] | undefined;
}

/**
 * Merges the options into the file's settings. @throws CliError for values that the API would reject when the node
 * registers
 */
export function nodeSettings(options: NodeOptions): AgentSettings | undefined {
  const { agentConfig, agent, nodeLabel = [], nodeTaint = [] } = options;
  const settings = agentConfig === undefined ? agent : readAgentSettings(agentConfig);
  if (nodeLabel.length + nodeTaint.length === 0) return settings;
  const labels = { ...settings?.labels };
  for (const text of nodeLabel) {
    const [, key, value = ''] = /^([^=]+)=(.*)$/.exec(text) ?? [];
    const problem = key === undefined ? `label "${text}": expected KEY=VALUE` : labelProblem(key, value);
    if (problem) throw new CliError(`--node-label: ${problem}`, { exitCode: 2 });
    labels[key!] = value;
  }
  const taints = [...new Set([...(settings?.taints ?? []), ...nodeTaint])];
  try {
    parseTaints(taints);
  } catch (cause) {
    throw new CliError(`--node-taint: ${(cause as Error).message}`, { cause, exitCode: 2 });
  }
  return { ...settings, ...(nodeLabel.length > 0 && { labels }), ...(taints.length > 0 && { taints }) };
}

/**
 * Returns an error message if `--node-label` or `--node-taint` is given when no node is created. They would otherwise
 * be ignored silently.
 */
export function unusedNodeOptionsProblem(
  { nodeLabel, nodeTaint }: NodeOptions,
  makesNode: boolean,
): string | undefined {
  if (makesNode || (!nodeLabel && !nodeTaint)) return undefined;
  return '--node-label and --node-taint apply to a new node: add --worker, or change an existing node with "kubectl label" and "kubectl taint"';
}
