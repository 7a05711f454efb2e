import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "./fakeclock";
import { type Reply, Service } from "./service";

/** Three balancers a, b and c, which answer after 10 ms. */
class Cluster extends FakeClock {
  config: unknown = { balancers: ["https://a/", "javascript:b", "https://b", "https://c/"], availability: "available", messages: true };
  unplugged = "";
  /** The replies to the next messages. */
  statuses: number[] = [];
  readonly requests: string[] = [];
  readonly service = new Service(this, "https://a/", { group: "r&d" }, () => undefined);

  request(url: string, timeout: number, body?: string): Promise<Reply> {
    this.requests.push(url + (body ?? ""));
    return new Promise((resolve) => {
      if (this.unplugged.includes(new URL(url).host)) this.after(timeout, () => resolve({ status: 0, body: "" }));
      else this.after(10, () => resolve({ status: body ? (this.statuses.shift() ?? 503) : 200, body: JSON.stringify(this.config) }));
    });
  }

  /** Returns how long a refresh takes. */
  async refresh(): Promise<number> {
    const start = this.time;
    const took = this.service.refresh().then(() => this.time - start);
    await this.pass(10_000);
    return took;
  }
}

test("while the script's own balancer answers, no other is asked", async () => {
  const c = new Cluster();
  await c.refresh();
  void c.service.refresh();
  await c.refresh();
  assert.deepEqual(c.requests, Array(2).fill("https://a/config?group=r%26d"));
});

test("each unplugged balancer costs 400 ms, and the script's own is used again when it is back", async () => {
  const c = new Cluster();
  await c.refresh();
  c.unplugged = "ab";
  assert.deepEqual([await c.refresh(), c.service.socket], [810, "wss://c/ws"]);
  c.unplugged = "";
  assert.deepEqual([await c.refresh(), c.service.socket], [10, "wss://a/ws"]);
});

test("when no balancer answers, the call is tried and the message form stays", async () => {
  const c = new Cluster();
  await c.refresh();
  c.unplugged = "abc";
  assert.deepEqual([await c.refresh(), c.service.availability, c.service.config.messages], [1500, "unknown", true]);
});

for (const [config, audio, chat] of [
  [{ ice_servers: [] }], [null], [{ availability: "later", balancers: 7, opens: "x" }], [{ availability: "busy" }],
  [{ availability: "away" }, "away", "away"], [{ availability: "closed", voicemail: true }, undefined, "closed"],
] as [unknown, string?, string?][]) {
  test(`with ${JSON.stringify(config)} a call is ${audio ?? "offered"} and a chat ${chat ?? "offered"}`, async () => {
    const c = new Cluster();
    c.config = config;
    await c.refresh();
    await c.refresh();
    assert.deepEqual([c.service.absence("audio"), c.service.absence("chat"), c.service.opens], [audio, chat, undefined]);
  });
}

for (const [name, statuses, hosts, status] of [
  ["is repeated unchanged at the other balancers until it is stored", [503, 0, 204], "abc", 204],
  ["that is refused is not repeated", [429], "a", 429],
  ["is given up after five attempts", [], "abcab", 503],
] as const) {
  test(`a message ${name}`, async () => {
    const c = new Cluster();
    c.statuses = [...statuses];
    const reply = c.service.leave({ id: "1" });
    await c.pass(60_000);
    assert.equal((await reply).status, status);
    assert.deepEqual(c.requests.filter((r) => r.includes("message")), [...hosts].map((host) => `https://${host}/message{"id":"1"}`));
  });
}
