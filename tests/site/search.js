// Prints the first three hits of a book's own search, as a JSON list for each question.
// usage: node search.js FOLDER QUESTION...
const { readdirSync, readFileSync } = require("node:fs");
const { runInNewContext } = require("node:vm");

const [folder, ...questions] = process.argv.slice(2);
const window = { search: {} };
window.window = window;
for (const file of readdirSync(folder).filter((name) => /^(elasticlunr|searchindex)-.*\.js$/.test(name))) {
  runInNewContext(readFileSync(`${folder}/${file}`, "utf8"), window);
}
const index = window.elasticlunr.Index.load(window.search.index);
const hits = (question) => index.search(question, window.search.search_options).map(({ ref }) => window.search.doc_urls[ref]);
console.log(JSON.stringify(questions.map((question) => hits(question).slice(0, 3))));
