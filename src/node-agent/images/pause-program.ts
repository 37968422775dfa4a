/**
 * The pause program, which holds a pod's namespaces open. As process 1 of a shared PID namespace it also reaps orphans.
 * It is four system calls, kept here as machine code, so that no host needs a compiler or a package for it:
 *
 *   rt_sigaction(SIGCHLD, SIG_IGN)                  the kernel then reaps children by itself
 *   rt_sigprocmask(SIG_BLOCK, {SIGINT, SIGTERM})    process 1 would otherwise never receive them
 *   rt_sigtimedwait({SIGINT, SIGTERM}, no timeout)  repeated when a stop or a cgroup freeze interrupts it
 *   exit(0)
 *
 * Each entry is one instruction's bytes in memory order. `objdump -D -b binary` shows the same listing.
 */

const x64 = [
  '6a00', //         push 0           struct sigaction: mask
  '6a00', //         push 0           restorer
  '6a00', //         push 0           flags
  '6a01', //         push 1           handler SIG_IGN
  'b80d000000', //   mov eax, 13      rt_sigaction
  'bf11000000', //   mov edi, 17      SIGCHLD
  '4889e6', //       mov rsi, rsp
  '31d2', //         xor edx, edx     stays 0 for the next two calls
  '41ba08000000', // mov r10d, 8      the size of a signal set, also for the next two calls
  '0f05', //         syscall
  '6802400000', //   push 0x4002      {SIGINT, SIGTERM}
  'b80e000000', //   mov eax, 14      rt_sigprocmask
  '31ff', //         xor edi, edi     SIG_BLOCK
  '4889e6', //       mov rsi, rsp
  '0f05', //         syscall
  '4889e7', //       mov rdi, rsp
  '31f6', //         xor esi, esi
  'b880000000', //   mov eax, 128     wait: rt_sigtimedwait
  '0f05', //         syscall
  '85c0', //         test eax, eax
  '78f5', //         js wait
  'b83c000000', //   mov eax, 60      exit
  '31ff', //         xor edi, edi
  '0f05', //         syscall
];

const arm64 = [
  '200080d2', // mov x0, #1                  SIG_IGN
  'ff7fbfa9', // stp xzr, xzr, [sp, #-16]!   struct sigaction: restorer and mask
  'e07fbfa9', // stp x0, xzr, [sp, #-16]!    handler and flags
  'c81080d2', // mov x8, #134                rt_sigaction
  '200280d2', // mov x0, #17                 SIGCHLD
  'e1030091', // mov x1, sp                  also for the next call
  '020080d2', // mov x2, #0                  stays 0 for the next two calls
  '030180d2', // mov x3, #8                  the size of a signal set, also for the next two calls
  '010000d4', // svc #0
  '400088d2', // mov x0, #0x4002             {SIGINT, SIGTERM}
  'e00300f9', // str x0, [sp]
  'e81080d2', // mov x8, #135                rt_sigprocmask
  '000080d2', // mov x0, #0                  SIG_BLOCK
  '010000d4', // svc #0
  '281180d2', // mov x8, #137                rt_sigtimedwait
  '010080d2', // mov x1, #0
  'e0030091', // mov x0, sp                  wait:
  '010000d4', // svc #0
  'c0ffffb7', // tbnz x0, #63, wait
  'a80b80d2', // mov x8, #93                 exit
  '000080d2', // mov x0, #0
  '010000d4', // svc #0
];

/** By Node.js' names of the architectures. `machine` is ELF's `e_machine`. */
const programs: Readonly<Record<string, { readonly machine: number; readonly code: readonly string[] }>> = {
  x64: { machine: 62, code: x64 },
  arm64: { machine: 183, code: arm64 },
};

const headerBytes = 64;
const segmentBytes = 56;
const codeOffset = headerBytes + 2 * segmentBytes;
const loadAddress = 0x400000;
/** The largest page size of arm64. */
const alignmentBytes = 0x10000;

/** Returns the program as a static ELF executable, or undefined for an architecture that it is not written for. */
export function pauseProgram(architecture: string = process.arch): Buffer | undefined {
  const program = programs[architecture];
  if (!program) return undefined;
  const file = Buffer.concat([Buffer.alloc(codeOffset), Buffer.from(program.code.join(''), 'hex')]);
  file.write('\x7fELF\x02\x01\x01', 'latin1'); // 64 bits, little-endian, version 1
  file.writeUInt16LE(2, 16); // e_type: ET_EXEC
  file.writeUInt16LE(program.machine, 18);
  file.writeUInt32LE(1, 20); // e_version
  file.writeUInt32LE(loadAddress + codeOffset, 24); // e_entry
  file.writeUInt32LE(headerBytes, 32); // e_phoff
  file.writeUInt16LE(headerBytes, 52); // e_ehsize
  file.writeUInt16LE(segmentBytes, 54); // e_phentsize
  file.writeUInt16LE(2, 56); // e_phnum

  const load = file.subarray(headerBytes);
  load.writeUInt32LE(1, 0); // PT_LOAD, of the whole file
  load.writeUInt32LE(0b101, 4); // readable and executable
  for (const offset of [16, 24]) load.writeUInt32LE(loadAddress, offset); // p_vaddr, p_paddr
  for (const offset of [32, 40]) load.writeUInt32LE(file.length, offset); // p_filesz, p_memsz
  load.writeUInt32LE(alignmentBytes, 48);

  // Without this segment, older kernels make all readable memory executable, which SELinux may refuse.
  const stack = load.subarray(segmentBytes);
  stack.writeUInt32LE(0x6474e551, 0); // PT_GNU_STACK
  stack.writeUInt32LE(0b110, 4); // readable and writable
  return file;
}
