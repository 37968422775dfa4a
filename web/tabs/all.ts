/** All tabs, in display order. */
import { logs } from './logs.ts';
import { ports } from './ports.ts';
import { reach } from './reach.ts';
import type { Tab } from './tab.ts';
import { terminal } from './terminal.ts';
import { yaml } from './yaml.ts';

export const tabs: readonly Tab[] = [logs, terminal, ports, reach, yaml];
