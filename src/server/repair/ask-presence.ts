/** Finds out whether other masters respond and have data, while there is no leader. */
import type { MasterConfig } from '../config.ts';
import { type AskedMember, askStatus } from './ask-status.ts';
import type { Presence } from './leader-watch.ts';

/** The roles of voting masters that have their state. */
const rolesWithData: readonly (string | undefined)[] = ['leader', 'follower', 'candidate', 'pre-candidate'];

/** Returns the presence of each member, by name. */
export async function askPresence(
  config: MasterConfig,
  members: readonly (AskedMember & { readonly name: string })[],
): Promise<ReadonlyMap<string, Presence>> {
  return new Map(await Promise.all(members.map(async (member) => [member.name, await ask(config, member)] as const)));
}

async function ask(config: MasterConfig, member: AskedMember): Promise<Presence> {
  const status = await askStatus(config, member);
  if (!status) return 'silent';
  return rolesWithData.includes(status.role) ? 'answers' : 'blank';
}
