/**
 * The secrets of a run that goes to strangers. A bundle has copies of the description and the plan, in which the secrets are replaced.
 * Its record is masked again, because it includes the history, and may come from an earlier release.
 */
import { unescape as percentDecoded } from 'node:querystring';
import { type CallEvent, type CallStories, getOrInsert } from '../core/index.ts';
import { withoutUnreadableBody } from './bodies.ts';
import { maskCredentials, REDACTED, replaceSpans } from './credentials.ts';
import { type DescriptionFile, findInDescription } from './descriptions.ts';
import { isCommonWord, isSecretField } from './names.ts';
import { type Declarations, Secrets } from './secrets.ts';
import { storiesShape } from './stored-shapes.ts';

export class BundleSecrets {
  readonly #values: Set<string>;

  /** `files` are searched for secrets, and `values` are further ones. */
  constructor(files: readonly DescriptionFile[], values: readonly string[]) {
    this.#values = new Set(values);
    for (const file of files) this.description(file);
  }

  description(file: DescriptionFile): string {
    return this.#withoutValues(replaceSpans(file.text, findInDescription(file), REDACTED, (secret) => this.#add(secret)));
  }

  /** For a text in a plan. `name`: its key, or the option before it. */
  setting(text: string, name: string): string {
    if (text === '' || text === REDACTED) return text;
    if (!isSecretField(name, text)) return this.#withoutValues(maskCredentials(text, 'settings', (secret) => this.#add(secret)));
    this.#add(text);
    return REDACTED;
  }

  /** To be called when all descriptions and settings have been seen. */
  forRecord(declarations: Declarations): Secrets {
    return new Secrets(Object.fromEntries([...this.#values].entries()), declarations);
  }

  #add(secret: string): void {
    this.#values.add(secret).add(percentDecoded(secret));
  }

  #withoutValues(text: string): string {
    const longestFirst = [...this.#values].filter((value) => !isCommonWord(value)).sort((a, b) => b.length - a.length);
    return longestFirst.reduce((rest, value) => rest.replaceAll(value, REDACTED), text);
  }
}

/** Masks the stories of a run, and leaves out the bodies that cannot be searched. */
export class BundleStories {
  readonly #secrets: Secrets;
  /** Equal bodies get the same number, so that a story still shows what was sent again. */
  readonly #leftOut = new Map<string, number>();

  constructor(secrets: Secrets) {
    this.#secrets = secrets;
  }

  /** How many different bodies `stories` has left out. */
  get leftOutCount(): number {
    return this.#leftOut.size;
  }

  /** An earlier release has masked less in its stories, so they are masked again. */
  stories(calls: CallStories): CallStories {
    const stories = calls.stories.map((story) => ({
      ...story,
      events: story.events.map((event) => this.#message(event, story.id)),
      logLines: story.logLines.map((line) => ({ ...line, text: this.#secrets.maskMessage(line.text) })),
    }));
    return this.#secrets.maskValue({ ...calls, stories }, storiesShape);
  }

  #message(event: CallEvent, id: number): CallEvent {
    if (event.type !== 'message') return event;
    const text = this.#secrets.maskMessage(event.text);
    // We write the errors, a description has the statements of a client, and `ok` is our answer to one without rows.
    const isStatement = event.role === 'request' && !text.includes('\n\n') && !/^[A-Z]+ \//.test(text);
    if (event.role === 'error' || isStatement || text === 'ok') return { ...event, text };
    return { ...event, text: withoutUnreadableBody(text, (body) => this.#noteOn(body, id)) };
  }

  #noteOn(body: string, id: number): string {
    const number = getOrInsert(this.#leftOut, body, () => this.#leftOut.size + 1);
    const withId = body.includes(String(id)) ? `, with ${id},` : '';
    return `[body ${number}${withId} is left out: its format cannot be searched for secrets]`;
  }
}
