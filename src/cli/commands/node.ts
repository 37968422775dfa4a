/** `trimast node list|remove`. */
import { nodesPath } from '../../server/users/types.ts';
import { type ForceOptions, revokeIdentity } from '../reach/identity-api.ts';
import type { GetOptions } from './get.ts';

export async function nodeList(options: GetOptions): Promise<void> {
  await (await import('./get.ts')).get('nodes', [], options);
}

export async function nodeRemove(name: string, options: ForceOptions): Promise<void> {
  await revokeIdentity(nodesPath, name, options);
  process.stdout.write(
    `Removed node ${name}, and revoked its certificate and the tokens of its pods.\n` +
      'If its disk is not in trusted hands, replace the Secrets that its pods used.\n',
  );
  const { removedNodeAdvice } = await import('../volumes/removed-node.ts');
  for (const line of await removedNodeAdvice(name, options)) process.stdout.write(`${line}\n`);
}
