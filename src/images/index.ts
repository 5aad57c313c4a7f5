/**
 * Container images as folders: fetches, verifies, unpacks and caches them, as an ordinary user and without Docker. Folders and archives are
 * read here; registries and engines are read through `skopeo`. Nothing here builds or starts an image.
 */

export { cleanImages } from './cache.ts';
export { fetchImage } from './fetch.ts';
export { type Image, userOf } from './image.ts';
export { resolveInImage } from './layers.ts';
export { fetchingFor, openImage } from './open.ts';
export { referenceFrom } from './references.ts';
