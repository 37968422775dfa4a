export { anchoredKeys } from './anchored-keys.ts';
export { readDocuments, readYaml, type YamlDocument } from './read.ts';
export { resolveScalar } from './resolve-scalar.ts';
export { writeYaml } from './write.ts';
