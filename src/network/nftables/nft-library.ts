/**
 * Calls libnftables in-process. A small update takes about 1 ms, against 20 ms for the `nft` program, which mostly
 * waits for the kernel to release its socket. The call blocks the event loop, so it is only for small scripts. It needs
 * `node:ffi` (Node.js 26). Without that or the library, callers use the program.
 */

/** @throws Error with the library's message, in which case none of the script is applied */
export type RunScript = (script: string) => void;

const libraryName = 'libnftables.so.1';
const nameBytes = 16;

/**
 * `programName` is the name under which the kernel reports the changes. Returns undefined if the library cannot be
 * loaded.
 */
export function loadNftLibrary(programName: string): RunScript | undefined {
  try {
    const ffi = process.getBuiltinModule('node:ffi');
    const { functions: nft } = ffi.dlopen(libraryName, {
      nft_ctx_new: { arguments: ['uint32'], return: 'pointer' },
      nft_ctx_buffer_output: { arguments: ['pointer'], return: 'int32' },
      nft_ctx_buffer_error: { arguments: ['pointer'], return: 'int32' },
      nft_ctx_get_error_buffer: { arguments: ['pointer'], return: 'pointer' },
      nft_run_cmd_from_buffer: { arguments: ['pointer', 'string'], return: 'int32' },
    });
    const { functions: thread } = ffi.dlopen(null, {
      pthread_self: { arguments: [], return: 'uint64' },
      pthread_getname_np: { arguments: ['uint64', 'buffer', 'uint64'], return: 'int32' },
      pthread_setname_np: { arguments: ['uint64', 'string'], return: 'int32' },
    });
    // The context is never freed, because closing its netlink socket blocks in the kernel.
    const context = nft.nft_ctx_new(0);
    nft.nft_ctx_buffer_output(context);
    nft.nft_ctx_buffer_error(context);
    const self = thread.pthread_self();
    const usual = Buffer.alloc(nameBytes);
    thread.pthread_getname_np(self, usual, BigInt(nameBytes));
    const usualName = usual.toString('utf8', 0, usual.indexOf(0));
    return (script) => {
      thread.pthread_setname_np(self, programName);
      const code = nft.nft_run_cmd_from_buffer(context, script);
      thread.pthread_setname_np(self, usualName);
      if (code !== 0) throw new Error(ffi.toString(nft.nft_ctx_get_error_buffer(context)) ?? 'no reason given');
    };
  } catch {
    return undefined;
  }
}
