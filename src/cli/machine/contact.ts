/** @deprecated A released import path. Use src/cli/install/contact.ts. */
export * from '../install/contact.ts';
