import assert from "node:assert/strict";
import { test } from "node:test";
import { type Call, Client } from "./client";
import { FakeClock } from "./fakeclock";
import type { Platform, Socket, SocketEvents } from "./link";
import { type Attributes, child, type Element, field, parse, write } from "./xml";

const SDP = "v=0\r\nm=audio 9\r\na=sendrecv\r\n";

class FakeSocket implements Socket {
  readonly sent: Element[] = [];
  closed = false;
  code?: number;
  bufferedAmount = 0;
  /** Answers each message that the page sends. */
  serve?: (message: Element) => void;

  constructor(
    readonly uri: string,
    readonly events: SocketEvents,
  ) {}

  send(data: string): void {
    const message = parse(data);
    assert.ok(message && !this.closed);
    this.sent.push(message);
    this.serve?.(message);
  }

  close(code?: number): void {
    if (!this.closed) this.code = code;
    this.closed = true;
  }

  open(): this {
    this.events.open();
    return this;
  }

  say(name: string, attrs: Attributes = {}, content = ""): void {
    this.events.message(write(name, { v: 1, seq: 1, ...attrs }, content));
  }

  all(name: string): Element[] {
    return this.sent.filter((message) => message.name === name);
  }
}

/** A client with a fake clock and fake sockets. */
class World extends FakeClock implements Platform {
  /** The balancer that answers, and what each refresh was told. */
  socket = "balancer";
  fallback = false;
  readonly refreshes: boolean[] = [];
  readonly sockets: FakeSocket[] = [];
  readonly log: string[] = [];
  readonly client: Client;
  /** Whether RTP arrives. */
  rtp = false;
  microphone = Promise.resolve();
  private ids = 0;
  private offers = 0;

  constructor(stored: Partial<Call> = {}) {
    super();
    this.beforeTimer = () => this.rtp && this.client.mediaArrived();
    const call = { id: "stored-call", group: "sales", video: false, frames: false, ...stored };
    const note = (what: string) => (value: string) => void this.log.push(`${what} ${value}`);
    this.client = new Client(this, this, call, {
      offer: () => this.microphone.then(() => (call.frames || call.textOnly ? undefined : `offer ${++this.offers}`)),
      visitor: () => Promise.resolve("signed"),
      answer: (sdp) => Promise.resolve(note("answer")(sdp)),
      frame: note("frame"),
      text: note("text"),
      undelivered: note("undelivered"),
      dtmf: note("dtmf"),
      keyRefused: () => note("key")("refused"),
      changed() {},
    });
  }

  refresh = (failed = false) => Promise.resolve(void this.refreshes.push(failed));
  randomId = () => `call-id-${++this.ids}`;

  connect(uri: string, events: SocketEvents): Socket {
    const socket = new FakeSocket(uri, events);
    this.sockets.push(socket);
    return socket;
  }

  /** The latest socket to a URI. */
  to(uri: string): FakeSocket {
    const socket = this.sockets.filter((s) => s.uri === uri).pop();
    assert.ok(socket, `no socket to ${uri}`);
    return socket;
  }

  echo(socket: FakeSocket, delay = 10): void {
    socket.serve = ({ name, attrs }) => name === "KeepAlive" && this.after(delay, () => socket.say(name, { seq: attrs.seq }));
  }

  async dial(): Promise<FakeSocket> {
    this.client.start();
    await this.pass();
    this.to("balancer").open().say("Redirect", { uri: "a", ticket: "ticket" });
    return this.to("a").open();
  }

  assertOver(outcome: string): void {
    assert.equal(this.client.outcome, outcome);
    assert.deepEqual(this.sockets.filter((s) => !s.closed), []);
    assert.equal(this.timers.size, 0);
  }
}

async function connected(): Promise<[World, FakeSocket]> {
  const w = new World();
  const a = await w.dial();
  a.say("OK", { agent: "Ann", token: "t1", backup: "b" }, field("sdp", SDP));
  w.client.iceConnected();
  return [w, a];
}

async function reconnecting(): Promise<World> {
  const [w, a] = await connected();
  a.events.close();
  await w.pass();
  assert.equal(w.client.state, "reconnecting");
  return w;
}

const body = (message: Element | undefined, name: string) => message && child(message, name)?.text;

test("a call is redirected, rings, is queued, and every OK is confirmed", async () => {
  const w = new World();
  const a = await w.dial();
  assert.deepEqual(a.sent[0]?.attrs, { v: "1", seq: "1", call: "call-id-1", ticket: "ticket", visitor: "signed" });
  assert.deepEqual(a.sent[0].children, w.to("balancer").sent[0]?.children);
  a.say("Media", {}, field("sdp", SDP));
  a.say("Wait", { code: 183, token: "t" });
  assert.deepEqual([w.client.state, w.client.earlyMedia], ["ringing", true]);
  a.say("Queue", { position: 2, eta: 90 });
  assert.deepEqual([w.client.state, w.client.queue], ["queued", { position: 2, eta: 90 }]);
  a.say("OK", { agent: "Ann" }, field("sdp", SDP));
  a.say("OK", { agent: "Bo" });
  assert.deepEqual([w.client.state, w.client.agentName, w.log], ["connected", "Bo", [`answer ${SDP}`]]);
  w.client.hangUp();
  assert.deepEqual(a.sent.map((m) => `${m.attrs.seq} ${m.name}`), ["1 WebCall", "2 ACK", "3 ACK", "4 KeepAlive", "5 EndCall"]);
  a.say("KeepAlive", { seq: 4 });
  w.assertOver("ended");
});

for (const [name, code, outcome] of [
  ["Reject", 401, "unverified"], ["Reject", 403, "forbidden"], ["Reject", 404, "unknown"], ["Reject", 429, "tooMany"],
  ["Reject", 480, "nobody"], ["Reject", 488, "noMedia"], ["Reject", 500, "failed"], ["Error", 503, "unavailable"],
  ["Busy", 486, "busy"], ["EndCall", 200, "ended"], ["EndCall", 408, "timeout"], ["EndCall", 409, "moved"], ["EndCall", 504, "lost"],
] as const) {
  test(`${name} ${code} ends the call as ${outcome}`, async () => {
    const w = new World();
    (await w.dial()).say(name, { code });
    w.assertOver(outcome);
  });
}

test("a silent balancer is tried four times", async () => {
  const w = new World();
  w.client.start();
  await w.pass(20_000);
  assert.equal(w.sockets.length, 4);
  w.assertOver("unreachable");
});

test("the balancer is asked again after a proxy closes or stays silent", async () => {
  const w = new World();
  (await w.dial()).events.close();
  await w.pass(300);
  w.to("balancer").open().say("Redirect", { uri: "b", ticket: "2" });
  await w.pass(4600);
  assert.deepEqual(w.sockets.map((s) => s.uri), ["balancer", "a", "balancer", "b", "balancer"]);
});

test("a slow permission prompt costs no attempt", async () => {
  const w = new World();
  w.microphone = new Promise((resolve) => w.after(60_000, resolve));
  w.client.start();
  await w.pass();
  w.to("balancer").open().events.close();
  await w.pass(60_000);
  assert.equal(w.to("balancer").open().all("WebCall").length, 1);
});

test("a refused microphone ends the call", async () => {
  const w = new World();
  w.microphone = Promise.reject(new Error("refused"));
  w.client.start();
  await w.pass();
  w.assertOver("failed");
});

test("a sendonly or inactive audio answer means hold", async () => {
  const [w, a] = await connected();
  for (const [sdp, held] of [["m=audio\na=sendonly", true], ["m=audio\nm=video\na=inactive", false], ["a=inactive\nm=audio", true]] as const) {
    a.say("Media", {}, field("sdp", sdp));
    assert.equal(w.client.held, held, sdp);
  }
});

test("a rejected or inactive video stream means no far picture", async () => {
  const [w, a] = await connected();
  for (const [video, none] of [["m=video 0 UDP", true], ["m=video 9 UDP", false], ["m=video 9 UDP\na=inactive", true]] as const) {
    a.say("Media", {}, field("sdp", SDP + video));
    assert.equal(w.client.noFarVideo, none, video);
  }
});

test("an Error marks only the Text that it names, and is not fatal", async () => {
  const [w, a] = await connected();
  w.client.sendText("one", "1", "en");
  w.client.sendText("two", "2", "en");
  a.say("Error", { code: 415, ref: a.all("Text")[1]?.attrs.seq });
  a.say("Error", { code: 501, ref: 1 });
  assert.deepEqual([w.client.state, w.log.slice(1)], ["connected", ["undelivered two"]]);
});

test("a Text that went into a dead socket is marked after the resume", async () => {
  const [w, a] = await connected();
  w.echo(a);
  w.client.sendText("one", "1", "en");
  await w.pass(10);
  w.client.sendText("two", "2", "en");
  a.events.close();
  await w.pass();
  w.to("b").open().say("OK");
  assert.deepEqual(w.log.slice(1), ["undelivered two"]);
});

test("while RTP flows a KeepAlive goes every 15 s, and a dead socket is noticed", async () => {
  const [w, a] = await connected();
  w.rtp = true;
  w.echo(a);
  await w.pass(61_000);
  assert.equal(a.all("KeepAlive").length, 4);
  a.serve = undefined;
  await w.pass(25_000);
  assert.equal(w.client.state, "reconnecting");
});

test("400 ms without RTP and 500 ms without an echo mean a dead proxy", async () => {
  const [w, a] = await connected();
  await w.pass(899);
  assert.deepEqual([w.client.state, a.all("KeepAlive").length], ["connected", 1]);
  await w.pass(1);
  assert.equal(w.client.state, "reconnecting");
});

test("a silent call is probed each second, a ringing call every two", async () => {
  const [w, a] = await connected();
  w.echo(a);
  await w.pass(10_000);
  assert.equal(a.all("KeepAlive").length, 10);
  a.say("Wait", { code: 180 });
  await w.pass(10_000);
  assert.equal(a.all("KeepAlive").length, 15);
  a.serve = undefined;
  await w.pass(2500);
  assert.equal(w.client.state, "reconnecting");
});

test("the echo timeout grows with the round trip", async () => {
  const [w, a] = await connected();
  w.echo(a, 400);
  await w.pass(3000);
  w.echo(a, 1100);
  await w.pass(10_000);
  assert.equal(w.client.state, "connected");
});

test("a frozen page does not blame the proxy", async () => {
  const [w] = await connected();
  await w.pass(400);
  w.time += 10_000;
  await w.pass(100);
  assert.equal(w.client.state, "connected");
});

test("a resume connects to all candidates, asks one at a time, and takes the new token", async () => {
  const w = await reconnecting();
  const b = w.to("b").open();
  const balancer = w.to("balancer").open();
  assert.deepEqual(b.sent[0]?.attrs, { v: "1", seq: "1", call: "call-id-1", resume: "t1" });
  assert.deepEqual([body(b.sent[0], "sdp"), balancer.sent.length], ["offer 2", 0]);
  b.say("Error", { code: 503 });
  balancer.say("Redirect", { uri: "a", ticket: "x" });
  await w.pass(99);
  assert.equal(b.sent.length, 1);
  await w.pass(1);
  assert.equal(b.sent[1]?.attrs.seq, "2");
  b.say("Media", {}, field("sdp", SDP));
  b.say("OK", { token: "t2", backup: "c" });
  const { token, backup, proxy } = w.client.call;
  assert.deepEqual([w.client.state, token, backup, proxy, w.log.length, b.all("ACK").length], ["connected", "t2", "c", "b", 2, 1]);
  assert.deepEqual(w.sockets.filter((s) => !s.closed), [b]);
  w.client.iceConnected();
  w.echo(b);
  await w.pass(40_000);
  assert.equal(w.client.state, "connected");
});

test("a silent candidate gives way after a growing timeout, and its answer is dropped", async () => {
  const w = await reconnecting();
  const [b, a, balancer] = ["b", "a", "balancer"].map((uri) => w.to(uri).open());
  b?.say("Media", {}, field("sdp", "stale"));
  await w.pass(1000);
  assert.deepEqual([b?.closed, a?.sent.length, w.log.length], [true, 1, 1]);
  await w.pass(1499);
  assert.equal(balancer?.sent.length, 0);
  await w.pass(1);
  assert.equal(balancer.sent.length, 1);
});

test("a stored call resumes at the proxy that the balancer names", async () => {
  const w = new World({ token: "t", proxy: "a", backup: "b" });
  w.client.start();
  await w.pass();
  w.to("balancer").open().say("Redirect", { uri: "c", ticket: "x" });
  const c = w.to("c").open();
  assert.deepEqual(c.sent[0]?.attrs, { v: "1", seq: "1", call: "stored-call", ticket: "x", resume: "t" });
  c.say("Wait", { code: 182, token: "t2" });
  assert.equal(w.client.state, "queued");
});

test("a candidate that refuses the connection is tried again", async () => {
  const w = await reconnecting();
  w.to("b").events.close();
  await w.pass(250);
  assert.equal(w.to("b").open().sent.length, 1);
});

for (const code of [481, 403]) {
  test(`Error ${code} ends a resume`, async () => {
    const w = await reconnecting();
    w.to("b").open().say("Error", { code });
    w.assertOver("ended");
  });
}

test("a resume is given up after 30 s, even if the network changes meanwhile", async () => {
  const w = await reconnecting();
  await w.pass(20_000);
  w.client.networkChanged();
  await w.pass(9999);
  assert.equal(w.client.state, "reconnecting");
  await w.pass(1);
  w.assertOver("lost");
});

test("a chat seeks its proxy for five minutes", async () => {
  const [w, a] = await connected();
  w.client.call.textOnly = true;
  a.events.close();
  await w.pass(299_999);
  assert.equal(w.client.state, "reconnecting");
  await w.pass(1);
  w.assertOver("lost");
});

test("a hang-up while reconnecting ends the call at once, and seeks the proxy for 30 s", async () => {
  const w = await reconnecting();
  w.client.hangUp();
  assert.equal(w.client.state, "ended");
  await w.pass(30_000);
  w.assertOver("ended");
});

for (const [name, fail] of [
  ["is reset", (_: World, a: FakeSocket) => a.events.close()],
  ["stays silent", (w: World) => w.pass(1000)],
] as const) {
  test(`a hang-up on a link that ${name} is repeated where the call is served`, async () => {
    const [w, a] = await connected();
    w.client.hangUp();
    await fail(w, a);
    const b = w.to("b").open();
    assert.deepEqual([b.sent[0]?.attrs.resume, body(b.sent[0], "sdp")], ["t1", body(a.sent[0], "sdp")]);
    b.say("OK");
    assert.equal(b.all("EndCall").length, 1);
    w.assertOver("ended");
  });
}

test("a hang-up is not repeated for a call that has ended", async () => {
  const w = await reconnecting();
  w.client.hangUp();
  w.to("b").open().say("Error", { code: 481 });
  w.assertOver("ended");
});

test("the old link's 409 is ignored during a resume, but not the agent's hang-up", async () => {
  const [w, a] = await connected();
  w.client.networkChanged();
  a.say("EndCall", { code: 409 });
  assert.equal(w.client.state, "reconnecting");
  a.say("EndCall", { code: 200 });
  await w.pass();
  w.assertOver("ended");
});

test("ICE that has not connected in 4 s leads to frame mode once there is a token", async () => {
  const w = new World({ video: true });
  const a = await w.dial();
  w.echo(a);
  a.say("Media", {}, field("sdp", SDP));
  await w.pass(5000);
  assert.equal(w.client.state, "connecting");
  a.say("Wait", { code: 180, token: "t" });
  await w.pass(100);
  const [request] = w.to("a").open().sent;
  assert.deepEqual([request?.attrs.resume, body(request, "media"), body(request, "sdp")], ["t", "audio text", undefined]);
});

test("the first failure of ICE resumes with an offer, the second without", async () => {
  const [w] = await connected();
  for (const sdp of ["offer 2", undefined]) {
    w.client.iceFailed();
    await w.pass();
    const a = w.to("a").open();
    assert.deepEqual([a.sent.length, body(a.sent[0], "sdp")], [1, sdp]);
    a.say("OK");
  }
});

test("frames are dropped while the socket has a backlog", async () => {
  const [w, a] = await connected();
  w.client.sendFrame("AAAA", 0);
  a.bufferedAmount = 10_000;
  w.client.sendFrame("AAAA", 160);
  assert.deepEqual(a.all("Media").map((m) => m.children[0]?.attrs), [{ kind: "audio", pt: "0", ts: "0" }]);
});

test("a call without an offer waits for a phone that is slow to ring", async () => {
  const w = new World({ frames: true });
  w.client.start();
  await w.pass();
  w.to("balancer").open().say("Redirect", { uri: "a", ticket: "ticket" });
  const a = w.to("a");
  w.echo(a);
  a.open();
  await w.pass(20_000);
  assert.equal(w.client.state, "connecting");
  assert.equal(w.sockets.length, 2);
  assert.deepEqual(a.all("EndCall"), []);
});

test("a redirect to an unplugged proxy costs little more than a second, and a slow proxy gets longer", async () => {
  const w = new World();
  w.client.start();
  await w.pass();
  w.to("balancer").open().say("Redirect", { uri: "a", ticket: "1" });
  await w.pass(1100);
  w.to("balancer").open().say("Redirect", { uri: "b", ticket: "2" });
  await w.pass(1500);
  assert.deepEqual([w.to("a").closed, w.to("b").open().all("WebCall").length, w.refreshes], [true, 1, [false, false]]);
});

test("after a balancer has failed, the call and its resume go to one that answers", async () => {
  const w = new World();
  w.client.start();
  await w.pass();
  w.to("balancer").events.close();
  w.socket = "second";
  await w.pass(300);
  assert.deepEqual(w.refreshes, [false, true]);
  w.to("second").open().say("OK", { token: "t" });
  w.client.networkChanged();
  w.socket = "third";
  await w.pass();
  assert.equal(w.to("third").open().sent[0]?.attrs.resume, "t");
});

const details = { page: "https://shop.example/", fields: [{ name: 'a"b', value: "<c>" }] };
const children = (message?: Element) => message?.children.map((c) => c.name).join(" ");

test("page and fields go with the first WebCall, and not with a resume", async () => {
  const w = new World(details);
  const a = await w.dial();
  assert.equal(children(a.sent[0]), "group page field media sdp");
  assert.deepEqual([a.sent[0]?.children[2]?.attrs.name, body(a.sent[0], "field")], ['a"b', "<c>"]);
  a.say("OK", { token: "t" });
  a.events.close();
  await w.pass();
  assert.equal(children(w.to("a").open().sent[0]), "group media sdp");
});

test("a node of an earlier release gets the WebCall once more, without page and fields", async () => {
  const w = new World({ ...details, textOnly: true });
  w.client.start();
  await w.pass();
  const balancer = w.to("balancer").open();
  balancer.say("Error", { code: 400, ref: 1 });
  balancer.say("KeepAlive", { seq: 2 });
  assert.equal(children(balancer.all("WebCall")[1]), "group media");
  balancer.say("Redirect", { uri: "a", ticket: "x" });
  const a = w.to("a").open();
  assert.deepEqual([children(a.sent[0]), body(a.sent[0], "media")], ["group media", "text"]);
  a.say("Error", { code: 400 });
  w.assertOver("failed");
});

test("digits and frames are sent in early media, and not while a phone only rings", async () => {
  const w = new World({ frames: true });
  const a = await w.dial();
  for (const [code, sent] of [[180, 0], [183, 1]]) {
    a.say("Wait", { code, token: "t" });
    w.client.sendDigit("1");
    w.client.sendFrame("AAAA", 0);
    assert.deepEqual([a.all("DTMF").length, a.all("Media").length], [sent, sent]);
  }
});

test("a key that the proxy refuses is reported, and the call goes on", async () => {
  const [w, a] = await connected();
  w.client.sendDigit("*");
  a.say("Error", { code: 403, ref: a.all("DTMF")[0]?.attrs.seq ?? "" });
  assert.deepEqual([w.log[w.log.length - 1], w.client.state], ["key refused", "connected"]);
});

test("a page that goes away closes with 4001, and does not hang up", async () => {
  const [w, a] = await connected();
  w.client.suspend(true);
  assert.deepEqual([a.code, a.all("EndCall")], [4001, []]);
  w.assertOver("moved");
});

test("a chat stays alive in a tab whose chained timers stand still", async () => {
  const w = new World({ textOnly: true });
  const a = await w.dial();
  a.say("OK", { token: "t" });
  w.timers.clear();
  w.echo(a);
  a.say("KeepAlive", { seq: 2 });
  await w.pass(300_000);
  a.sent.length = 0;
  await w.pass(30_000);
  assert.notEqual(a.all("KeepAlive").length, 0);
});

test("a refusal by another balancer than the script's own is not the last word", async () => {
  const w = new World();
  w.client.start();
  for (const fallback of [true, false]) {
    w.fallback = fallback;
    await w.pass(300);
    assert.equal(w.client.state, "connecting");
    w.to("balancer").open().say("Reject", { code: 403 });
  }
  w.assertOver("forbidden");
});

test("a video call is confirmed once the browser has the answer, and no line goes before that", async () => {
  const w = new World({ video: true });
  const a = await w.dial();
  a.say("OK", {}, field("sdp", SDP));
  assert.deepEqual([a.all("ACK").length, w.client.sendText("1", "hi", "en")], [0, false]);
  await w.pass();
  assert.deepEqual([a.all("ACK").length, w.client.sendText("1", "hi", "en")], [1, true]);
});

test("a new party without a name does not keep the last one's", async () => {
  const [w, a] = await connected();
  a.say("OK");
  assert.equal(w.client.agentName, undefined);
});
