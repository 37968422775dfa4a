/** `./trimast bench api [ROUNDS]`: the same as `./trimast bench compare api`. */
import { compare } from './compare/run.ts';

await compare({ sections: ['api'], rounds: Number(process.argv[2]) || undefined });
