// A run is a list of recorded steps, cut into frames. Each frame is one press of the presenter's remote.

/**
 * @typedef {{id: number, from: string, to: string, text: string, label: string, sort: string, routine: boolean, held?: boolean}} Flight
 * @typedef {{due: number, span: number}} Timer
 * @typedef {{file: string, first: number, marked: number, lines: string[]}} Excerpt
 *
 * @typedef {object} Changes What a step has for the lecture view, besides the fields of the replay page.
 * @property {Flight[]} [sends] The messages that leave.
 * @property {number[]} [ends] The ids of the messages that arrive or are lost.
 * @property {number} [holds] The id of a message that is delayed.
 * @property {string[]} [cut] All links that are cut, such as "n1 n2", in both directions.
 * @property {Record<string, Timer | null>} [timers]
 * @property {import("./threads.js").Inside} [inside]
 * @typedef {import("../../../projects/src/replay/replay.js").Step & Changes} Step
 *
 * @typedef {{error?: string, steps: Step[], time: number, nodes: string[], code?: Excerpt}} Report The answer to a command.
 * @typedef {{name: string, program: string, title: string, text: string, legend?: string, recording?: Report[]}} Story
 * @typedef {{caption: string, kind: "event" | "question" | "action", commands: string[]}} Part
 * @typedef {Part & {end: number, time: number, code?: Excerpt}} Frame `end` counts the steps up to the frame's end.
 * @typedef {{nodes: string[], steps: Step[], frames: Frame[]}} Run
 * @typedef {{memory: WebAssembly.Memory, playground_buffer: (length: number) => number, playground_run: () => number}} Exports
 */

/** The parts of a story: `# ` begins a caption, and `? ` a question. @param {Story} story @returns {Part[]} */
function partsOf(story) {
  return story.text.trim().split(/\n\s*\n/).map((part) => {
    const commands = part.split(/\r?\n/);
    return { caption: commands[0].slice(2), kind: part.startsWith("?") ? "question" : "event", commands };
  });
}

/** Makes runs. The same commands give the same run, so the way to any frame is to obey them again. */
export class Runner {
  /** The last frame that the module has obeyed. @type {Frame | undefined} */
  #latest;

  /** @param {Exports} core */
  constructor(core) {
    this.core = core;
  }

  /** @param {Story} story @param {string} seed */
  tell(story, seed) {
    const parts = partsOf(story);
    parts[0].commands.unshift(`start ${story.program} ${seed}`);
    const recorded = story.recording?.values();
    return this.#extend({ nodes: [], steps: [], frames: [] }, parts, recorded && (() => /** @type {Report} */ (recorded.next().value)));
  }

  /** A run that leaves `run` after the frame `position`, with the user's command. @param {Run} run @param {number} position @param {string} command */
  branch(run, position, command) {
    const frames = run.frames.slice(0, position + 1);
    if (this.#latest !== frames[position]) for (const line of frames.flatMap((frame) => frame.commands)) this.#call(line);
    const kept = { nodes: run.nodes, steps: run.steps.slice(0, frames[position].end), frames };
    return this.#extend(kept, [{ caption: "", kind: "action", commands: [command] }]);
  }

  /** @param {Run} run @param {Part[]} parts @param {(command: string) => Report} obey */
  #extend(run, parts, obey = (command) => this.#call(command)) {
    this.#latest = undefined;
    for (const part of parts) {
      const frame = { ...part, end: 0, time: 0, code: run.frames.at(-1)?.code };
      for (const command of part.commands) {
        const { steps, time, nodes, code } = obey(command);
        run.steps = command.startsWith("start ") ? steps : run.steps.concat(steps);
        run.nodes = nodes;
        Object.assign(frame, { end: run.steps.length, time, code: code ?? frame.code });
      }
      run.frames.push(frame);
    }
    this.#latest = run.frames.at(-1);
    return run;
  }

  /** Throws an error whose text is for the user. @param {string} command */
  #call(command) {
    const bytes = new TextEncoder().encode(command);
    this.#buffer(bytes.length).set(bytes);
    /** @type {Report} */
    const report = JSON.parse(new TextDecoder().decode(this.#buffer(this.core.playground_run())));
    if (report.error) throw new Error(report.error);
    return report;
  }

  /** The module's memory moves when it grows, so a view is good only until the next call. @param {number} length */
  #buffer(length) {
    const address = this.core.playground_buffer(length);
    return new Uint8Array(this.core.memory.buffer, address, length);
  }
}
