// Timers that also run on time in a hidden tab. Browsers slow the timers of a hidden page down to one a minute, but not those of a worker.

import { ownFile } from "./served.js";

const due = new Map();
let last = 0;

function fire(id) {
  const call = due.get(id)?.call;
  due.delete(id);
  call?.();
}

// It starts after the page has, which is faster. It must not wait until the tab is hidden: its server may be dead by then.
let worker;

function startWorker() {
  worker = new Worker(ownFile("session/clock_worker.js"));
  worker.onmessage = ({ data }) => fire(data);
  for (const [id, { at }] of due) worker.postMessage({ id, ms: at - performance.now() });
}

setTimeout(startWorker, 1000);

// Calls `call` after `ms` milliseconds. Returns a function that cancels this.
export function after(ms, call) {
  last += 1;
  const id = last;
  due.set(id, { call, at: performance.now() + ms });
  // The first of the two counts: the worker may not have loaded.
  setTimeout(fire, ms, id);
  worker?.postMessage({ id, ms });
  return () => due.delete(id);
}
