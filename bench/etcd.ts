/** `./trimast bench etcd [ROUNDS]`: the same as `./trimast bench compare store`. */
import { compare } from './compare/run.ts';

await compare({ sections: ['store'], rounds: Number(process.argv[2]) || undefined });
