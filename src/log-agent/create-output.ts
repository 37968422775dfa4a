/** Creates a pipeline's output, with the restrictions that apply to its namespace. */
import { secretsOf } from '../api/log-pipelines/secret-texts.ts';
import { type LogPipeline, logSystemNamespace } from '../api/log-pipelines/types.ts';
import {
  addressesOfNodes,
  checkOutputConfig,
  createOutput,
  type LogOutput,
  type OutputContext,
} from './outputs/index.ts';

/**
 * Creates the output. The caller must have resolved the Secret references; an unresolved reference is reported as a
 * missing Secret.
 *
 * @throws Error that describes the problem
 */
export function outputOf({ metadata, spec }: LogPipeline, { node, reach }: OutputContext): LogOutput {
  const [missing] = secretsOf(spec);
  if (missing !== undefined)
    throw new Error(
      `Secret "${missing}" does not exist in namespace "${metadata.namespace}", or lacks the referenced key`,
    );
  const isSystem = metadata.namespace === logSystemNamespace;
  const config = checkOutputConfig(spec.output, 'output');
  // Only the system namespace may write files. Otherwise any namespace could make the agent write anywhere on the node,
  // as root.
  if (config.type === 'file' && !isSystem)
    throw new Error(`output: only pipelines in namespace ${logSystemNamespace} may write to files on nodes`);
  return createOutput(config, { node, reach: isSystem ? reach : { ...reach, forbidden: addressesOfNodes() } });
}
