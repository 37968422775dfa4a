/** Writes the descriptions for `kubectl explain`. Run it after changing the version of @kubernetes/client-node. */
import { writeFileSync } from 'node:fs';
import { packDescriptions } from '../../src/api/openapi/descriptions.ts';

writeFileSync(new URL('../../src/api/generated/descriptions.json', import.meta.url), packDescriptions());
