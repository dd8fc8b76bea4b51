// The chat's time. The device's own clock may be wrong by hours or years, so it counts only until a server has given the time.

/** @type {{ms: number, at: number} | undefined} The last time that a server has given, and the monotonic clock at its arrival. */
let given;

/**
 * Takes the time from the answer to a login, or from the HEARTBEAT that follows a jump of the chat's time.
 * @param {{type?: string, timestamp?: unknown, content?: {log_time?: unknown}}} message
 */
export function hearChatTime({ type, timestamp, content }) {
  const ms = type === "HEARTBEAT" ? timestamp : type === "ACK" && content?.log_time;
  if (typeof ms === "number") given = { ms, at: performance.now() };
}

/** @returns {number} milliseconds since 1970 */
export const chatNow = () => (given ? given.ms + Math.round(performance.now() - given.at) : Date.now());
