export {
  BUSYBOX_IMAGE,
  buildBaseImages,
  buildBusyboxImage,
  buildImage,
  buildPauseImage,
  type ImageConfig,
  PAUSE_IMAGE,
} from './build-image.ts';
export { findStaticBusybox } from './find-busybox.ts';
export { openImageArchive } from './image-archive.ts';
export { importImage } from './import-image.ts';
