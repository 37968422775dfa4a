/**
 * Writes `proto/trimast/api/GROUP/VERSION/GROUP.proto` from the contracts of the typed gRPC methods. If several methods
 * of a service have the same description, only the first gets a comment.
 *
 *   node tools/kinds/generate-grpc.ts
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createKindRegistry } from '../../src/api/registry.ts';
import {
  type ContractField,
  type ContractFile,
  type ContractMessage,
  contractFiles,
  inputOf,
} from '../../src/apiserver/grpc/contract.ts';
import type { Method } from '../../src/apiserver/grpc/methods.ts';

const protoRoot = join(import.meta.dirname, '../../proto');

function printFile({ package: name, imports, calls, messages }: ContractFile): string {
  const head = [
    '// Written by tools/kinds/generate-grpc.ts from the tables of kinds.',
    'syntax = "proto3";',
    `package ${name};`,
  ];
  if (imports.length > 0) head.push(imports.map((path) => `import "${path}";`).join('\n'));
  const body = [...(calls.length > 0 ? [printService(calls)] : []), ...messages.map(printMessage)].join('\n\n');
  return `${head.join('\n\n')}\n\n${body.replaceAll(`${name}.`, '')}\n`;
}

function printService(calls: readonly Method[]): string {
  const said = new Set<string>();
  const lines = calls.map((call) => {
    const { name, response, streams, takesMany, says } = call;
    const comment = said.has(says) ? '' : `  // ${says}\n`;
    said.add(says);
    const input = `${takesMany ? 'stream ' : ''}${inputOf(call)}`;
    return `${comment}  rpc ${name}(${input}) returns (${streams ? 'stream ' : ''}${response});`;
  });
  return `service ${calls[0]!.service.split('.').at(-1)} {\n${lines.join('\n')}\n}`;
}

function printMessage({ name, says, fields }: ContractMessage): string {
  const comment = says ? `// ${says}\n` : '';
  if (fields.length === 0) return `${comment}message ${name} {}`;
  return `${comment}message ${name} {\n${fields.map(printField).join('\n')}\n}`;
}

function printField({ number, name, type, label, jsonName, says }: ContractField): string {
  const comment = says ? `  // ${says}\n` : '';
  const form = label === 'map' ? `map<string, ${type}>` : label ? `${label} ${type}` : type;
  return `${comment}  ${form} ${name} = ${number}${jsonName ? ` [json_name = "${jsonName}"]` : ''};`;
}

const files = contractFiles(createKindRegistry({ mutatingAdmissionPolicies: true }).definitions);
for (const file of files) {
  const path = join(protoRoot, file.path);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, printFile(file));
}
console.log(`${files.flatMap(({ calls }) => calls).length} calls`);
