import assert from "node:assert/strict";
import { test } from "node:test";
import { chatNow, hearChatTime } from "../chat/session/chat_time.js";

test("the chat's time follows the servers, whatever the device's clock does", (context) => {
  const [device, monotonic] = [context.mock.method(Date, "now", () => 500), context.mock.method(performance, "now", () => 10)];
  assert.equal(chatNow(), 500);
  hearChatTime({ type: "ACK", content: { log_time: 7_000_000 } });
  device.mock.mockImplementation(() => 9e12);
  monotonic.mock.mockImplementation(() => 1010);
  for (const message of [{ type: "CHAT", timestamp: 1 }, { type: "HEARTBEAT" }, { type: "ACK" }]) hearChatTime(message);
  assert.equal(chatNow(), 7_001_000);
  hearChatTime({ type: "HEARTBEAT", timestamp: 3_000_000 });
  assert.equal(chatNow(), 3_000_000);
});
