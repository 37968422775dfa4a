/**
 * Loads the X.509 library after its polyfill. Only this module may import the two, because a bundler preserves import
 * order within a module but not across modules.
 */
import 'reflect-metadata';

export * as x509 from '@peculiar/x509';
