/**
 * Decides what a secret is, for logs, stored files, stories, pages and bundles. A secret is a value that the run was given (`secrets.ts`),
 * or one that its name or form gives away (`names.ts`, `credentials.ts`). Only the system's data is masked: the shapes of our files
 * (`stored-shapes.ts`) and the syntax of a description (`descriptions.ts`) say where that is. This prevents accidents, not intent: a node
 * can print a value backwards, or break it in the middle.
 */
export { BundleSecrets, BundleStories } from './bundle-secrets.ts';
export { findSecrets, REDACTED } from './credentials.ts';
export { type DescriptionFile, secretsInDescription } from './descriptions.ts';
export { MASKED_CHARS_MIN } from './encodings.ts';
export { environmentNamePattern, type NodeEnvironment, requireEnvironment } from './environment.ts';
export { isSecretName } from './names.ts';
export { type Declarations, type MaskedLineListener, Secrets } from './secrets.ts';
export { optionName, type Shape, type ShapeOf } from './shape.ts';
export {
  findingShape,
  lineShape,
  logTimeShape,
  noteShape,
  observationShape,
  resultsShape,
  storiesShape,
  verdictShape,
} from './stored-shapes.ts';
