// Ranks the hits of the manual's search. build-site.py appends this file to mdBook's index.
//
// mdBook adds up the scores of a query's words, so a short section that repeats one word beats the section that has all words.
// It also ranks the protocol and the internals like the guides.
(() => {
  /** @typedef {{ref: string, score: number, doc: {title: string}}} Hit */
  const { elasticlunr, search } = /** @type {any} */ (window);

  /** @type {[RegExp, number][]} The factor for a page's scores. The first match applies, and a guide has the factor 1. */
  const WEIGHTS = [
    [/(^|\/)(internals\/|reference\/(messages|archive)|integrate\/protocol)/, 0.4],
    [/(^|\/)(reference\/|settings\.)/, 0.6],
    // These repeat the tasks of the other guides, for fewer readers.
    [/(^|\/)(integrate\/|operate\/(containers|sites)|admin\/import|use\/clients)/, 0.8],
  ];
  /** Each line has the manual's words, and after the colon the words that readers type for them. */
  const SYNONYMS = [
    "room: channel",
    "direct: DM PM",
    "user person account: user employee colleague member",
    "delete remove: delete remove erase purge",
    "disable deactivate: deactivate suspend offboard remove",
    "mail: email",
    "2FA: MFA OTP TOTP",
    "SSO: OIDC OAuth OpenID",
    "phone: mobile android iphone ios",
    "photo: avatar",
    "picture file: image screenshot",
    "file: attachment",
    "attach: upload",
    "save: bookmark star",
    "status: away vacation holiday",
    "mute: silence",
    "pause: snooze DND",
    "shortcuts: hotkeys",
    "upgrade: update",
    "install: setup deploy",
    "disk: storage",
    "certificate: SSL TLS HTTPS",
    "server machine: server node host cluster",
    "size: hardware requirements sizing RAM CPU",
    "lost dead: down dead died crashed failed outage quorum",
    "monitoring: health",
    "compose: docker",
  ].map((line) => line.split(": ").map((words) => words.split(" ")));
  const SYNONYM_WEIGHT = 0.7;
  /** The factor for a section whose heading has the query as a phrase, so that such a section is found in the internals too. */
  const HEADING_WEIGHT = 3;

  const searchWord = elasticlunr.Index.prototype.search;

  /**
   * @param {string} query
   * @param {object} options
   * @returns {Hit[]}
   */
  elasticlunr.Index.prototype.search = function (query, options) {
    /** @param {string} text */
    const stemOf = (text) => this.pipeline.run(elasticlunr.tokenizer(text)).join(" ");
    /** @type {string[]} */
    const words = elasticlunr.tokenizer(query).filter(stemOf);
    /** @type {Map<string, {hit: Hit, sum: number, count: number}>} */
    const sections = new Map();
    for (const word of words) {
      const others = SYNONYMS.filter(([, typed]) => typed.map(stemOf).includes(stemOf(word))).flatMap(([written]) => written);
      /** @type {Map<string, Hit>} */
      const best = new Map();
      for (const spelling of [word, ...others]) {
        for (const hit of searchWord.call(this, spelling, options)) {
          hit.score *= spelling === word ? 1 : SYNONYM_WEIGHT;
          if (hit.score > (best.get(hit.ref)?.score ?? 0)) best.set(hit.ref, hit);
        }
      }
      for (const hit of best.values()) {
        const { sum, count } = sections.get(hit.ref) ?? { sum: 0, count: 0 };
        // The root keeps one word from outweighing the others.
        sections.set(hit.ref, { hit, sum: sum + Math.sqrt(hit.score), count: count + 1 });
      }
    }
    const hits = [...sections.values()].map(({ hit, sum, count }) => {
      const weight = WEIGHTS.find(([pages]) => pages.test(search.doc_urls[hit.ref]))?.[1] ?? 1;
      const isHeading = words.length > 1 && ` ${stemOf(hit.doc.title)} `.includes(` ${stemOf(query)} `);
      return { ...hit, score: sum * (count / words.length) * weight * (isHeading ? HEADING_WEIGHT : 1) };
    });
    return hits.sort((first, second) => second.score - first.score);
  };
})();
