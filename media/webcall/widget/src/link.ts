// One connection to a balancer or a proxy, which numbers the messages that it sends.

import { type Attributes, type Element, parse, write } from "./xml";

export interface Socket {
  send(data: string): void;
  close(code?: number): void;
  readonly bufferedAmount: number;
}

export interface SocketEvents {
  open(): void;
  message(data: string): void;
  close(): void;
}

/** Times are in ms; no callback runs before its function returns. */
export interface Clock {
  now(): number;
  /** Returns a function that cancels the timer. */
  after(ms: number, run: () => void): () => void;
}

/** What the client needs from the browser. */
export interface Platform extends Clock {
  connect(uri: string, events: SocketEvents): Socket;
  randomId(): string;
}

export interface LinkEvents {
  open?(): void;
  message(message: Element): void;
  close(): void;
}

export class Link {
  isOpen = false;
  /** How long the handshake took. */
  handshake = 0;
  private closed = false;
  private seq = 0;
  private readonly socket: Socket;

  constructor(
    platform: Platform,
    readonly uri: string,
    public events: LinkEvents,
  ) {
    const start = platform.now();
    this.socket = platform.connect(uri, {
      open: () => {
        if (this.closed) return;
        this.isOpen = true;
        this.handshake = platform.now() - start;
        this.events.open?.();
      },
      message: (data) => {
        const message = this.closed ? undefined : parse(data);
        if (message) this.events.message(message);
      },
      close: () => {
        if (this.closed) return;
        this.close();
        this.events.close();
      },
    });
  }

  get backlog(): number {
    return this.socket.bufferedAmount;
  }

  /** Returns the message's seq, or 0 if the link is not open. */
  send(name: string, attrs: Attributes, content?: string): number {
    if (!this.isOpen) return 0;
    this.socket.send(write(name, { v: 1, seq: ++this.seq, ...attrs }, content));
    return this.seq;
  }

  /** No event follows. */
  close(code?: number): void {
    this.closed = true;
    this.isOpen = false;
    this.socket.close(code);
  }
}
