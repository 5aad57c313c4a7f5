/** A graph without cycles, and one order of its vertices that agrees with its edges. Removing an edge leaves the order as it is. */
import { Column, NONE } from '../columns.ts';
import type { Effort } from './effort.ts';

/** With the spare room of columns that grow. */
const EDGE_BYTES = 32;
const VERTEX_BYTES = 48;

export class OrderGraph {
  readonly size: number;
  /** The vertex at each position, and the position of each vertex. At first they are equal. */
  readonly vertices: Int32Array;
  readonly positions: Int32Array;
  /** The edges that lead to a vertex are a linked list. */
  readonly firstEdge: Int32Array;
  readonly nextEdge: Column = new Column();
  readonly from: Column = new Column();
  readonly to: Column = new Column();
  /** After `path` has found none: its end, and the ancestors of that which come after its start. */
  readonly reached: Column = new Column();
  private readonly effort: Effort;
  private readonly unusedEdges = new Column();
  /** For each vertex: the last search that reached it, and by which edge. */
  private readonly reachedIn: Int32Array;
  private readonly reachedBy: Int32Array;
  private searches = 0;

  constructor(size: number, effort: Effort) {
    effort.allocate(size * VERTEX_BYTES);
    this.size = size;
    this.effort = effort;
    this.vertices = new Int32Array(size);
    for (let vertex = 0; vertex < size; vertex += 1) this.vertices[vertex] = vertex;
    this.positions = this.vertices.slice();
    this.firstEdge = new Int32Array(size).fill(NONE);
    this.reachedIn = new Int32Array(size);
    this.reachedBy = new Int32Array(size);
  }

  get edgeCount(): number {
    return this.from.length;
  }

  /** If the edge contradicts the order, `sort` or `move` must follow. */
  add(from: number, to: number): number {
    let edge: number;
    if (this.unusedEdges.length > 0) {
      edge = this.unusedEdges.pop();
      this.from.set(edge, from);
      this.to.set(edge, to);
      this.nextEdge.set(edge, this.firstEdge[to] as number);
    } else {
      this.effort.allocate(EDGE_BYTES);
      edge = this.from.push(from);
      this.to.push(to);
      this.nextEdge.push(this.firstEdge[to] as number);
    }
    this.firstEdge[to] = edge;
    return edge;
  }

  remove(edge: number): void {
    const { firstEdge, nextEdge } = this;
    const to = this.to.get(edge);
    let previous = firstEdge[to] as number;
    if (previous === edge) firstEdge[to] = nextEdge.get(edge);
    else {
      while (nextEdge.get(previous) !== edge) previous = nextEdge.get(previous);
      nextEdge.set(previous, nextEdge.get(edge));
    }
    this.unusedEdges.push(edge);
  }

  /** Makes the order agree with all edges, by moving ancestors forward. If there is a cycle, returns its edges and changes nothing. */
  sort(): number[] | undefined {
    const { size, vertices, positions, firstEdge, nextEdge, from, reachedIn } = this;
    this.effort.spend(size + this.edgeCount);
    const entered = ++this.searches;
    const placed = ++this.searches;
    const sorted = new Int32Array(size);
    const path = new Column();
    let count = 0;
    for (let position = 0; position < size; position += 1) {
      let vertex = vertices[position] as number;
      if (reachedIn[vertex] === placed) continue;
      reachedIn[vertex] = entered;
      for (let edge = firstEdge[vertex] as number; ; ) {
        if (edge === NONE) {
          reachedIn[vertex] = placed;
          sorted[count++] = vertex;
          if (path.length === 0) break;
          edge = path.pop();
          vertex = this.to.get(edge);
        } else if (reachedIn[from.get(edge)] !== placed) {
          path.push(edge);
          vertex = from.get(edge);
          if (reachedIn[vertex] === entered) return this.cycleAtEndOf(path);
          reachedIn[vertex] = entered;
          edge = firstEdge[vertex] as number;
          continue;
        }
        edge = nextEdge.get(edge);
      }
    }
    vertices.set(sorted);
    for (let position = 0; position < size; position += 1) positions[sorted[position] as number] = position;
    return undefined;
  }

  /** The edges of a shortest path, among those with a number below `edgeLimit`. `start` comes before `end`. */
  path(start: number, end: number, edgeLimit: number = this.edgeCount): number[] | undefined {
    const { positions, firstEdge, nextEdge, from, reached, reachedIn, reachedBy } = this;
    const search = ++this.searches;
    const floor = positions[start] as number;
    let steps = 0;
    reached.length = 0;
    reached.push(end);
    reachedIn[end] = search;
    for (let head = 0; head < reached.length && reachedIn[start] !== search; head += 1) {
      for (let edge = firstEdge[reached.get(head)] as number; edge !== NONE; edge = nextEdge.get(edge)) {
        const vertex = from.get(edge);
        steps += 1;
        if ((positions[vertex] as number) < floor || reachedIn[vertex] === search || edge >= edgeLimit) continue;
        reachedIn[vertex] = search;
        reachedBy[vertex] = edge;
        reached.push(vertex);
      }
    }
    this.effort.spend(steps + 4);
    if (reachedIn[start] !== search) return undefined;
    const edges: number[] = [];
    for (let vertex = start; vertex !== end; vertex = this.to.get(reachedBy[vertex] as number)) edges.push(reachedBy[vertex] as number);
    return edges;
  }

  /** Moves `end` and its ancestors just before `start`. The last call of `path` must have found none between the two. */
  move(start: number, end: number): void {
    const { vertices, positions, reachedIn, searches, reached } = this;
    const first = positions[start] as number;
    const last = positions[end] as number;
    this.effort.spend(last - first);
    let free = last;
    reached.length = 0;
    for (let position = last; position >= first; position -= 1) {
      const vertex = vertices[position] as number;
      if (reachedIn[vertex] === searches) reached.push(vertex);
      else this.place(vertex, free--);
    }
    for (let i = 0; i < reached.length; i += 1) this.place(reached.get(i), free--);
  }

  private place(vertex: number, position: number): void {
    this.vertices[position] = vertex;
    this.positions[vertex] = position;
  }

  private cycleAtEndOf(path: Column): number[] {
    const start = this.from.get(path.get(path.length - 1));
    const cycle = [path.pop()];
    while (this.to.get(cycle.at(-1) as number) !== start) cycle.push(path.pop());
    return cycle;
  }
}
