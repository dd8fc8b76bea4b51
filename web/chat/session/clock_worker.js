// The worker of clock.js.

self.onmessage = ({ data: { id, ms } }) => setTimeout(() => self.postMessage(id), ms);
