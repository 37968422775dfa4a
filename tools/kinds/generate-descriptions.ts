/** Rewrites only the descriptions for `kubectl explain`. `generate.ts` writes them too, with everything else. */
import { readGenerated } from './files.ts';
import { openRelease } from './release.ts';
import { writeDescriptions } from './write-descriptions.ts';

const { release, schemas } = readGenerated();
writeDescriptions(openRelease(release.version), schemas);
