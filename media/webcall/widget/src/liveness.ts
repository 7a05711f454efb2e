// Decides when to send a KeepAlive and when a proxy counts as dead.

export const TICK = 100;
const KEEP_ALIVE = 15_000;
const MEDIA_SILENCE = 400;
const ECHO_TIMEOUT = 500;
const PROBE_CONNECTED = 1000;
const PROBE_WAITING = 2000;
/** A socket can die while media flows. */
const SOCKET_SILENCE = KEEP_ALIVE + 10_000;

export class Liveness {
  private elapsed = 0;
  private lastTick: number;
  private lastKeepAlive: number;
  private lastMessage = 0;
  private lastMedia = 0;
  private lastProbe = -Infinity;
  private probing = false;
  private sent?: { seq: number; at: number };

  constructor(
    private readonly now: () => number,
    private readonly sendKeepAlive: () => number,
    public roundTrip: number,
  ) {
    this.lastTick = this.lastKeepAlive = now();
  }

  /** The age of the link, without the time in which the page was frozen or its timers were throttled. */
  get awake(): number {
    return this.elapsed + Math.min(this.now() - this.lastTick, 2 * TICK);
  }

  media(): void {
    this.lastMedia = this.awake;
  }

  /** Notes a message; echo is its seq if the message is a KeepAlive. */
  message(echo?: number): void {
    this.lastMessage = this.awake;
    this.probing = false;
    if (this.sent && this.sent.seq === echo) {
      const sample = this.awake - this.sent.at;
      this.roundTrip = Math.max(sample, 0.8 * this.roundTrip + 0.2 * sample);
      this.sent = undefined;
    }
    // Messages still arrive on time in a background tab whose timers are throttled.
    if (this.now() - this.lastKeepAlive >= KEEP_ALIVE) this.keepAlive();
  }

  /** To be called each TICK. Returns false if the proxy is dead. */
  tick(connected: boolean): boolean {
    const awake = (this.elapsed = this.awake);
    this.lastTick = this.now();
    if (connected && awake - this.lastMedia < MEDIA_SILENCE) {
      this.probing = false;
      this.lastProbe = -Infinity;
    } else if (this.probing) {
      if (awake - this.lastProbe >= Math.max(ECHO_TIMEOUT, 3 * this.roundTrip)) return false;
    } else if (awake - this.lastProbe >= (connected ? PROBE_CONNECTED : PROBE_WAITING)) {
      this.probing = true;
      this.lastProbe = awake;
      this.keepAlive();
    }
    if (this.now() - this.lastKeepAlive >= KEEP_ALIVE) this.keepAlive();
    return awake - this.lastMessage < SOCKET_SILENCE;
  }

  private keepAlive(): void {
    this.lastKeepAlive = this.now();
    this.sent = { seq: this.sendKeepAlive(), at: this.awake };
  }
}
