/**
 * A loopback address of this test file alone, where the system has more than one for itself (Linux). A port that was free there stays free:
 * neither another test's server nor the local end of somebody's connection takes it, so a server can stop and come back at its address.
 */
export const ownHost: string =
  process.platform === 'linux'
    ? `127.${64 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`
    : '127.0.0.1';
