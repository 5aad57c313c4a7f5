import type { ServerResponse } from 'node:http';
import type { ListedRun } from '../runs/run-index.ts';
import { LiveRun, type LiveRunOptions } from './live-run.ts';
import type { LiveState } from './live-state.ts';
import { buildLiveView } from './live-view.ts';

/** How often the files of a viewed run are read. */
const POLL_MS = 250;
/** After this time without data, an empty line is sent, so that both sides notice if the connection is broken. */
const KEEP_ALIVE_MS = 15_000;
/** A run is followed for this long after its last view is closed, so that a page that is loaded again need not read everything again. */
const LINGER_MS = 10_000;
/** Maximum number of live views at one time. More are refused. */
export const LIVE_VIEWS_MAX = 32;

interface Followed {
  readonly live: LiveRun;
  readonly views: Set<ServerResponse>;
  readonly caughtUp: Promise<void>;
  timer: NodeJS.Timeout | undefined;
  lastSent: string;
  lastSentAtMs: number;
  unwatchedSinceMs: number | undefined;
}

/** The runs with live views. Each run is read once for all its views. A run without a view is not read. */
export class LiveHub {
  readonly #options: Omit<LiveRunOptions, 'run'>;
  readonly #followed = new Map<string, Followed>();
  #viewCount = 0;

  constructor(options: Omit<LiveRunOptions, 'run'>) {
    this.#options = options;
  }

  /** The current state of the run. Waits until everything that the run has written so far is read. */
  async look(run: ListedRun): Promise<LiveState> {
    const followed = this.#follow(run);
    await followed.caughtUp;
    return followed.live.state;
  }

  get isFull(): boolean {
    return this.#viewCount >= LIVE_VIEWS_MAX;
  }

  /** Sends the run's state at each change, as server-sent events, until the run is over or the client disconnects. */
  attach(run: ListedRun, response: ServerResponse): void {
    this.#viewCount += 1;
    const followed = this.#follow(run);
    followed.views.add(response);
    followed.unwatchedSinceMs = undefined;
    response.on('close', () => {
      this.#viewCount -= 1;
      followed.views.delete(response);
      if (followed.views.size === 0) followed.unwatchedSinceMs = performance.now();
    });
    void followed.caughtUp.then(() => send(response, followed.live.state));
  }

  close(): void {
    for (const { live, views, timer } of this.#followed.values()) {
      clearTimeout(timer);
      for (const view of views) view.end();
      live.close();
    }
    this.#followed.clear();
  }

  #follow(run: ListedRun): Followed {
    const known = this.#followed.get(run.dir);
    if (known !== undefined) return known;
    const live = new LiveRun({ ...this.#options, run });
    const followed: Followed = {
      live,
      views: new Set(),
      caughtUp: live.poll(),
      timer: undefined,
      lastSent: '',
      lastSentAtMs: performance.now(),
      unwatchedSinceMs: performance.now(),
    };
    this.#followed.set(run.dir, followed);
    void followed.caughtUp.then(() => this.#next(run.dir, followed));
    return followed;
  }

  #next(dir: string, followed: Followed): void {
    if (this.#followed.get(dir) !== followed) return;
    const { live, views, unwatchedSinceMs } = followed;
    const { state } = live;
    this.#sendState(followed, state);
    if (state.ended !== undefined) for (const view of views) view.end();
    if (state.ended !== undefined || (unwatchedSinceMs !== undefined && performance.now() - unwatchedSinceMs > LINGER_MS)) {
      live.close();
      this.#followed.delete(dir);
      return;
    }
    followed.timer = setTimeout(() => {
      void live.poll().then(() => this.#next(dir, followed));
    }, POLL_MS);
  }

  #sendState(followed: Followed, state: LiveState): void {
    // The state contains the elapsed time, so it usually changes with each poll.
    const text = JSON.stringify(state);
    const now = performance.now();
    if (text !== followed.lastSent) for (const view of followed.views) send(view, state);
    else if (now - followed.lastSentAtMs > KEEP_ALIVE_MS) for (const view of followed.views) keepAlive(view);
    else return;
    followed.lastSent = text;
    followed.lastSentAtMs = now;
  }
}

/** A client that does not read gets no such line. Each line would count as activity, and the connection would never time out. */
function keepAlive(view: ServerResponse): void {
  if (!view.writableNeedDrain) view.write(':\n\n');
}

/** A client that does not read is skipped until it reads again. It misses nothing, because each state is complete. */
function send(view: ServerResponse, state: LiveState): void {
  if (view.writableEnded || (view.writableNeedDrain && state.ended === undefined)) return;
  view.write(`event: state\ndata: ${JSON.stringify(buildLiveView(state))}\n\n`);
}
