// Virtual time for the unit tests.

import type { Clock } from "./link";

export class FakeClock implements Clock {
  time = 0;
  readonly timers = new Set<{ at: number; run: () => void }>();
  beforeTimer?: () => void;

  now = () => this.time;

  after(ms: number, run: () => void): () => void {
    const timer = { at: this.time + ms, run };
    this.timers.add(timer);
    return () => this.timers.delete(timer);
  }

  async pass(ms = 0): Promise<void> {
    const end = this.time + ms;
    for (;;) {
      await new Promise(setImmediate);
      const timer = [...this.timers].sort((a, b) => a.at - b.at)[0];
      if (!timer || timer.at > end) break;
      this.timers.delete(timer);
      this.time = Math.max(this.time, timer.at);
      this.beforeTimer?.();
      timer.run();
    }
    this.time = end;
  }
}
