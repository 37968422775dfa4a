import { createInterface } from 'node:readline/promises';
import { CliError } from '../cli-error.ts';

/** @throws CliError if standard input is not a terminal */
export async function confirmRecovery(question = 'Recover?'): Promise<boolean> {
  if (!process.stdin.isTTY)
    throw new CliError('confirmation is required: run the command in a terminal, or pass --yes', { exitCode: 2 });
  const reader = createInterface({ input: process.stdin, output: process.stdout });
  try {
    return /^y(es)?$/i.test((await reader.question(`${question} (yes/no) `)).trim());
  } finally {
    reader.close();
  }
}
