import { isSameJson } from '../base/record.ts';
import type { NodeNews } from '../model/assignment.ts';
import type { TaskStatus } from '../model/task-object.ts';
import type { AgentEnd } from '../wire/session.ts';

/**
 * Collects status changes and sends those of one turn of the event loop as one message, so that ten
 * containers that start together create one log entry instead of thirty.
 */
export class Reporter {
  readonly #session: Pick<AgentEnd, 'send'>;
  readonly #nodeId: string;
  readonly #defer: (callback: () => void) => void;
  readonly #last = new Map<string, TaskStatus>();
  readonly #changed = new Set<string>();
  readonly #forgotten = new Set<string>();
  #removedVolumes: string[] = [];
  #news: NodeNews = {};
  #isScheduled = false;
  #isOpen = false;
  #holdCount = 0;

  constructor(options: {
    readonly session: Pick<AgentEnd, 'send'>;
    readonly nodeId: string;
    readonly defer: (callback: () => void) => void;
  }) {
    this.#session = options.session;
    this.#nodeId = options.nodeId;
    this.#defer = options.defer;
  }

  /**
   * Nothing is sent before the node has introduced itself, because the manager couldn't assign the report.
   * After another introduction everything is sent again: the last messages may not have arrived.
   */
  open(): void {
    if (this.#isOpen) for (const taskId of this.#last.keys()) this.#changed.add(taskId);
    this.#isOpen = true;
    if (this.#changed.size > 0 || this.#removedVolumes.length > 0 || hasNews(this.#news))
      this.#schedule();
  }

  report(taskId: string, status: TaskStatus): void {
    const before = this.#last.get(taskId);
    if (before !== undefined && isSameJson(before, status)) return;
    this.#last.set(taskId, status);
    this.#changed.add(taskId);
    this.#schedule();
  }

  reportVolumeRemoved(id: string): void {
    this.#removedVolumes.push(id);
    this.#schedule();
  }

  reportNode(news: NodeNews): void {
    this.#news = { ...this.#news, ...news };
    this.#schedule();
  }

  /** The last status is still sent; then nothing is kept of the task. */
  forget(taskId: string): void {
    if (this.#changed.has(taskId)) this.#forgotten.add(taskId);
    else this.#last.delete(taskId);
  }

  /** Nothing is sent until then. */
  async holdUntil(done: Promise<void>): Promise<void> {
    this.#holdCount += 1;
    await done;
    this.#holdCount -= 1;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || !this.#isOpen) return;
    this.#isScheduled = true;
    this.#defer(() => this.#flush());
  }

  #flush(): void {
    this.#isScheduled = false;
    if (this.#holdCount > 0) return;
    const tasks = [...this.#changed].sort().flatMap((taskId) => {
      const status = this.#last.get(taskId);
      return status === undefined ? [] : [{ taskId, status }];
    });
    this.#changed.clear();
    for (const taskId of this.#forgotten) this.#last.delete(taskId);
    this.#forgotten.clear();
    const removedVolumes = this.#removedVolumes;
    this.#removedVolumes = [];
    const news = this.#news;
    this.#news = {};
    if (tasks.length + removedVolumes.length === 0 && !hasNews(news)) return;
    this.#session.send({
      kind: 'report',
      report: {
        nodeId: this.#nodeId,
        tasks,
        removedVolumes,
        ...news,
      },
    });
  }
}

function hasNews(news: NodeNews): boolean {
  return Object.keys(news).length > 0;
}
