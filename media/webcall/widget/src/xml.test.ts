import assert from "node:assert/strict";
import { test } from "node:test";
import { field, parse, write } from "./xml";

test("markup, line ends and Chinese survive a round trip", () => {
  const text = `<b a="1">&amp;'\r\n你好😀`;
  const element = parse(write("A", { b: text, absent: undefined }, field("c", text)));
  assert.deepEqual(element?.attrs, { b: text });
  assert.equal(element.children[0]?.text, text);
});

test("characters that XML cannot carry are dropped", () => {
  assert.equal(field("a", "x\0\x1b\ud800y"), "<a>xy</a>");
});

test("character references are read in both bases", () => {
  assert.equal(parse("<a b='1'>&#xD;&#10;&#39;&#x110000;</a>")?.text, "\r\n'\ufffd");
});

test("malformed XML yields nothing", () => {
  for (const source of ["", "text", "<a>", "<a></b>", "</a>", "<a/><a/>", "<a b=1/>", "<!DOCTYPE a><a/>"]) {
    assert.equal(parse(source), undefined, source);
  }
});
