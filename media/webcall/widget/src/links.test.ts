import assert from "node:assert/strict";
import { test } from "node:test";
import { splitLinks } from "./links";

for (const [text, ...links] of [
  ["See https://a.example/x?y=1&z#f, or HTTP://b.example.", "https://a.example/x?y=1&z#f", "HTTP://b.example"],
  ["(https://a.example/Kettle_(blue))", "https://a.example/Kettle_(blue)"],
  ["请看https://a.example/壶。谢谢", "https://a.example/壶"],
  ['<a href="https://a.example/"onclick="x">', "https://a.example/"],
  ["https://a.example/\u202egnp.exe", "https://a.example/"],
  ["javascript:alert(1) data:text/html,x ftp://a.example tel:110 //a.example xhttp://a.example"],
  ["https://bank.example@other.example/ https://... http://["],
] as [string, ...string[]][]) {
  test(`${JSON.stringify(text)} has ${links.length} links`, () => {
    const parts = splitLinks(text);
    assert.deepEqual([parts.join(""), parts.filter((_, i) => i % 2)], [text, links]);
  });
}
