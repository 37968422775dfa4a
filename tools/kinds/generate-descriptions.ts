/** Rewrites only the descriptions for `kubectl explain`. `generate.ts` also does that. */
import { readGenerated } from './files.ts';
import { openRelease } from './release.ts';
import { writeDescriptions } from './write-descriptions.ts';

const { release, schemas } = readGenerated();
writeDescriptions(openRelease(release.version), schemas);
