// Applies the short form of an UPDATE, which has only the reactions of one user.

/** @typedef {import("../../protocol.d.ts").Reaction} Reaction */

/** @param {Reaction[]} known @param {string} user @param {Reaction[]} own all reactions of `user` @returns {Reaction[]} */
export function withReactionsOf(known, user, own) {
  const kept = known.map(({ emoji, by }) => {
    if (!own.some((given) => given.emoji === emoji)) return { emoji, by: by.filter((name) => name !== user) };
    return { emoji, by: by.includes(user) ? by : [...by, user] };
  });
  const added = own.filter(({ emoji }) => !known.some((given) => given.emoji === emoji));
  return [...kept.filter(({ by }) => by.length > 0), ...added];
}
