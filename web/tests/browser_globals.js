// The few globals of a browser that the scripts use as they load, and plain objects in place of the elements that `formatted` builds.
// Import this file before the page's scripts. A test that needs layout, events or an HTML parser belongs in tests/browser.

class Element {
  dataset = {};
  /** Elements and strings. */
  childNodes = [];
  #href;

  constructor(localName) {
    this.localName = localName;
  }

  append(...children) {
    this.childNodes.push(...children);
  }

  set href(address) {
    this.#href = new URL(address, location).href;
  }

  get href() {
    return this.#href;
  }

  get textContent() {
    return this.childNodes.map((child) => child.textContent ?? child).join("");
  }
}

Object.assign(globalThis, {
  document: { createElement: (name) => new Element(name), body: new Element("body"), scripts: [{ src: "http://127.0.0.1/chat/bundle.js" }] },
  location: new URL("http://127.0.0.1/"),
  matchMedia: () => ({ matches: false }),
  // session/clock.js also sets an ordinary timer for each one of its worker.
  Worker: class {
    postMessage() {}
  },
});

/** The elements below `node`, in the order of the text. */
export const elementsIn = (node) => node.childNodes.filter((child) => child instanceof Element).flatMap((child) => [child, ...elementsIn(child)]);

/** Whether `node` shows an @mention. */
export const isMention = (node) => node.className?.split(" ").includes("at") === true;
