import { realpathSync, statSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { badInput, FaultlineError } from '../core/index.ts';
import { isRunning } from '../store/index.ts';
import { LiveHub } from './live/live-hub.ts';
import type { OpenWatcher } from './live/live-run.ts';
import { errorPage } from './page/layout.tsx';
import { Answer, answerRequest, guard, isRefusal, readAssets, type ServerBounds, type Site, serverBounds } from './routes.ts';
import { RunIndex } from './runs/run-index.ts';

const HOST = '127.0.0.1';

export interface ServeOptions {
  /** The results folder. */
  readonly root: string;
  /** 0 means any free port. */
  readonly port: number;
  /** Runs checkers on a run while it is in progress. */
  readonly watch: OpenWatcher;
  /** Called with the error if the server itself fails during a request. */
  readonly failed: (message: string) => void;
  readonly bounds?: ServerBounds;
}

export interface ResultsServer {
  readonly url: string;
  readonly port: number;
  /** Closes every connection, including live views. */
  close(): Promise<void>;
}

/** Serves a results folder to browsers on this machine until it is closed. It writes no files. */
export async function serveResults({ root, port, watch, failed, bounds = serverBounds }: ServeOptions): Promise<ResultsServer> {
  const folder = requireResultsFolder(root);
  const hub = new LiveHub({ root: folder, watch, isRunning });
  const site: Site = { root: folder, index: new RunIndex(folder), hub, assets: readAssets() };
  let ownPort = port;
  const { requestMs, stalledMs, answerMs, connectionsMax } = bounds;
  const timeouts = { requestTimeout: requestMs, headersTimeout: requestMs, connectionsCheckingInterval: requestMs / 4 };
  const server = createServer(timeouts, (request, response) => {
    const reply = new Answer(response, { headOnly: request.method === 'HEAD', withinMs: answerMs });
    void answer(site, ownPort, request, reply).catch((error) => {
      failed(error instanceof Error ? (error.stack ?? error.message) : String(error));
      giveUp(reply);
    });
  });
  server.maxConnections = connectionsMax;
  // Called when a connection was idle for `stalledMs`. It is closed only if data waits for the client, not if the client waits for us.
  server.setTimeout(stalledMs, (socket) => {
    if (socket.writableLength > 0) socket.destroy();
  });
  server.on('clientError', (_error, socket) => refuseInvalid(socket as Socket));
  // CONNECT requests (tunnels) are refused.
  server.on('connect', (_request, socket) => refuseInvalid(socket as Socket));
  ownPort = await listen(server, port);
  void site.index.refresh();
  return {
    url: `http://${HOST}:${ownPort}/`,
    port: ownPort,
    close() {
      hub.close();
      return new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      });
    },
  };
}

async function answer(site: Site, port: number, request: IncomingMessage, reply: Answer): Promise<void> {
  // No request needs a body. A client that sends one gets an answer, then its connection is closed.
  if (request.headers['content-length'] !== undefined || request.headers['transfer-encoding'] !== undefined)
    reply.response.setHeader('Connection', 'close');
  const checked = guard(request, port);
  if (!isRefusal(checked)) return answerRequest(site, checked, reply);
  if (checked.status === 405) reply.response.setHeader('Allow', 'GET, HEAD');
  reply.page(checked.status, errorPage(checked.status, checked.why));
}

function giveUp(reply: Answer): void {
  if (reply.response.headersSent) return void reply.response.destroy();
  const why = 'The server failed: this is a defect of Faultline. Its terminal shows the error.';
  reply.page(500, errorPage(500, why));
}

/** Refuses invalid requests, and those that take too long to arrive. It does not wait until the client closes, which may never happen. */
function refuseInvalid(socket: Socket): void {
  if (socket.writable) socket.write('HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: 0\r\n\r\n');
  socket.destroySoon();
}

function listen(server: Server, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => reject(cannotListen(error, port)));
    server.listen(port, HOST, () => resolve((server.address() as AddressInfo).port));
  });
}

function cannotListen(error: NodeJS.ErrnoException, port: number): Error {
  if (error.code === 'EADDRINUSE')
    return badInput('port-in-use', `Expected a free port, got ${port}, which is in use. Try another one, or --port 0 for any free port.`);
  if (error.code === 'EACCES')
    return badInput('port-forbidden', `Expected a port that you may listen on, got ${port}. Try one above 1023.`);
  return new FaultlineError('cannot-listen', `Expected to listen on ${HOST}:${port}, got: ${error.message}`, { cause: error });
}

function requireResultsFolder(root: string): string {
  if (statSync(root, { throwIfNoEntry: false })?.isDirectory() === true) return realpathSync(root);
  throw badInput(
    'no-results',
    `Expected a results folder, got ${root}, which does not exist or is no folder. "faultline run" creates one; use --results for another folder.`,
  );
}
