// The events and the state of one server, from its WebSocket. A connection that ends is opened again.

// A live server sends a frame at least every half second.
const SILENCE_MS = 1500;
const AGAIN_MS = 1000;
// The server lives, but does not tell this page anything.
const TOO_MANY_PAGES = 1013;
// Clocks that differ by less count as equal, so that the events of servers on one machine keep their order.
const SAME_CLOCK_MS = 100;

export class Stream {
  // `take(event)` gets each event; its `at` is the time by this page's clock. `change(state)` gets "up", "silent", "full" or "down".
  // `see(view)` gets the server's state. `address` is the URL of its pages.
  constructor(address, take, change, see) {
    Object.assign(this, { address, take, change, see, state: "", heard: 0, ahead: Infinity });
    this.connect();
    setInterval(() => { if (performance.now() - this.heard > SILENCE_MS) this.fallSilent(); }, 250);
  }

  connect() {
    const socket = new WebSocket(new URL("ws/trace", this.address).href.replace("http", "ws"));
    socket.onopen = () => socket.send("views");
    socket.onmessage = ({ data }) => {
      this.heard = performance.now();
      this.turn("up");
      for (const line of data.split("\n")) if (line) this.tell(JSON.parse(line));
    };
    socket.onclose = ({ code }) => {
      this.turn(code === TOO_MANY_PAGES ? "full" : "down");
      setTimeout(() => this.connect(), AGAIN_MS);
    };
  }

  fallSilent() {
    if (this.state === "up") this.turn("silent");
  }

  turn(state) {
    if (state === this.state) return;
    this.state = state;
    this.change(state);
  }

  tell(event) {
    if (event.view) return this.see(event.view);
    // The event with the shortest delay shows the difference of the clocks.
    this.ahead = Math.min(this.ahead, this.heard - event.time_us / 1000);
    Stream.ahead ??= this.ahead;
    const isSameClock = Math.abs(this.ahead - Stream.ahead) < SAME_CLOCK_MS;
    if (isSameClock) Stream.ahead = Math.min(Stream.ahead, this.ahead);
    const ahead = isSameClock ? Stream.ahead : this.ahead;
    this.take({ ...event, at: event.time_us / 1000 + ahead });
  }
}
