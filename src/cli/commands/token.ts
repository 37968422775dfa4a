/** `trimast token create|generate|list|revoke`: manages the tokens with which hosts join. */
import type { JoinRole } from '../../server/join/join-token.ts';
import { createPresharedToken, formatPresharedToken } from '../../server/join/preshared-token.ts';
import { longestLifeMs } from '../../server/join/token-registry.ts';
import { CliError } from '../cli-error.ts';
import { createToken, joinCommand, listTokens, meetingPlace, revokeToken } from '../install/token-client.ts';
import { parseLife, tokenLifeMs } from '../install/token-life.ts';
import { type ClusterOptions, reachCluster } from '../reach/index.ts';
import { renderTable } from '../render-table.ts';

interface NewTokenOptions {
  ttl?: string | undefined;
  master?: boolean | undefined;
  worker?: boolean | undefined;
}

function roleAndLife(options: NewTokenOptions): { role: JoinRole; lifeMs: number } {
  if (options.master && options.worker)
    throw new CliError(
      '--master and --worker cannot be combined, because a token is for one role. For a master that also runs pods, create a --master token and add --worker to "trimast join"',
      {
        exitCode: 2,
      },
    );
  const role: JoinRole = options.master ? 'master' : 'worker';
  const lifeMs = options.ttl === undefined ? tokenLifeMs[role] : parseLife(options.ttl);
  if (lifeMs === undefined)
    throw new CliError(`--ttl ${options.ttl}: expected a duration such as 90m, 24h or 7d`, { exitCode: 2 });
  return { role, lifeMs };
}

export async function tokenCreate(options: ClusterOptions & NewTokenOptions): Promise<void> {
  const { role, lifeMs } = roleAndLife(options);
  const cluster = reachCluster(options);
  const access = await cluster.api();
  const { token, endsMs } = await createToken(access, role, lifeMs);
  process.stdout.write(`${joinCommand(meetingPlace(cluster, access), token)}\n`);
  const warning = role === 'master' ? '; anyone who has this token can take over the cluster' : '';
  process.stderr.write(`This token lets a ${role} join until ${new Date(endsMs).toISOString()}${warning}.\n`);
}

/** Prints a pre-shared token. It needs no cluster. */
export function tokenGenerate(options: NewTokenOptions): void {
  const { role, lifeMs } = roleAndLife(options);
  if (lifeMs > longestLifeMs) throw new CliError(`--ttl ${options.ttl}: a token lasts at most a year`, { exitCode: 2 });
  const token = createPresharedToken(role, Date.now() + lifeMs);
  process.stdout.write(`${formatPresharedToken(token)}\n`);
  process.stderr.write(
    `In the files of "init --config" and "join --config", this token lets a ${role} join until ${iso(token.endsMs)}.\n`,
  );
}

export async function tokenList(options: ClusterOptions & { output?: string | undefined }): Promise<void> {
  const tokens = await listTokens(await reachCluster(options).api());
  if (options.output === 'json') {
    process.stdout.write(`${JSON.stringify(tokens, undefined, 2)}\n`);
    return;
  }
  const rows = tokens.map(({ id, role, createdMs, endsMs }) => [id, role, ...[createdMs, endsMs].map(iso)]);
  process.stdout.write(
    tokens.length === 0 ? 'No token is good now.\n' : renderTable([['ID', 'FOR', 'CREATED', 'ENDS'], ...rows]),
  );
}

/** `token` is a token ID or a whole token. */
export async function tokenRevoke(token: string, options: ClusterOptions): Promise<void> {
  const id = token.split('.')[1] ?? token;
  await revokeToken(await reachCluster(options).api(), id);
  process.stdout.write(`${id} lets nobody in any more.\n`);
}

const iso = (ms: number) => new Date(ms).toISOString().replace(/\.\d+/, '');
