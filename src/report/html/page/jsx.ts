/** What JSX calls in a bundled page (`scripts/report-pages.mjs`). No variable of a component has these names, so none shadows them. */
export { Fragment as JsxFragment, h as jsxElement } from 'preact';
