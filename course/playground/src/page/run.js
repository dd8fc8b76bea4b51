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
 * @typedef {{violation?: {property: string, rule: string, text: string} | null, solved?: boolean, late?: boolean, forbidden?: string[], difference?: string}} Findings What the checks say of a run so far.
 * @typedef {Findings & {error?: string, steps: Step[], time: number, nodes: string[], code?: Excerpt, packed?: string, lines?: string[]}} Report The answer to a command.
 * @typedef {{goal?: string, removed?: string, hints?: string[], solution?: string, reason?: string, code?: Excerpt, repaired?: string, afterwards?: string}} Challenge `challenges/` has examples.
 * @typedef {Challenge & {name: string, program: string, title: string, summary?: string, text: string, legend?: string, recording?: Report[]}} Story A challenge is a story of one part, with a goal.
 * @typedef {{caption: string, kind: "event" | "question" | "action", commands: string[]}} Part An action without a caption is described by what it causes.
 * @typedef {Part & Findings & {end: number, time: number, code?: Excerpt}} Frame `end` counts the steps up to the frame's end.
 * @typedef {{program: string, seed: string, hasRule?: boolean, isSolution?: boolean, nodes: string[], steps: Step[], frames: Frame[]}} Run `hasRule` is for a challenge whose rule is back, and `isSolution` for a run with moves of the page's own solution.
 * @typedef {{memory: WebAssembly.Memory, playground_buffer: (length: number) => number, playground_run: () => number}} Exports
 */

/** The parts of a story: `# ` begins a caption, and `? ` a question. @param {string} text @returns {Part[]} */
export function partsOf(text) {
  return text.trim().split(/\n\s*\n/).map((part) => {
    const commands = part.split(/\r?\n/);
    return { caption: commands[0].slice(2), kind: part.startsWith("?") ? "question" : "event", commands };
  });
}

/** A user's move. @param {string} command @returns {Part} */
export const moveOf = (command, caption = "") => ({ caption, kind: "action", commands: [command] });

/** Makes runs. The same commands give the same run, so the way to any frame is to obey them again. */
export class Runner {
  /** The last frame that the module has obeyed. @type {Frame | undefined} */
  #latest;

  /** @param {Exports} core */
  constructor(core) {
    this.core = core;
  }

  /** @param {Story} story @param {string} seed */
  tell(story, seed, hasRule = false) {
    const parts = partsOf(story.text);
    parts[0].commands.unshift(story.goal ? `start ${story.name} ${seed} ${hasRule ? "with" : "without"} rule` : `start ${story.program} ${seed}`);
    const recorded = story.recording?.values();
    const empty = { program: (hasRule && story.repaired) || story.program, seed, hasRule, nodes: [], steps: [], frames: [] };
    return this.#extend(empty, parts, recorded && (() => /** @type {Report} */ (recorded.next().value)));
  }

  /** A run that leaves `run` after the frame `position`, with the user's moves. @param {Run} run @param {number} position @param {Part[]} moves */
  branch(run, position, moves) {
    const frames = run.frames.slice(0, position + 1);
    if (this.#latest !== frames[position]) for (const line of frames.flatMap((frame) => frame.commands)) this.#attempt(line);
    return this.#extend({ ...run, isSolution: run.isSolution && position > 0, steps: run.steps.slice(0, frames[position].end), frames }, moves);
  }

  /** A challenge with its rule in place, and with the moves of a run without it. A move that is now impossible changes nothing. @param {Story} challenge @param {string} seed @param {string[]} commands */
  repeat(challenge, seed, commands) {
    const run = this.tell(challenge, seed, true);
    for (const command of commands) {
      const report = this.#attempt(command);
      const last = run.frames[run.frames.length - 1];
      if (report.error) run.frames.push({ ...last, ...moveOf(command, `This move is not possible now. ${report.error}`) });
      else this.#extend(run, [moveOf(command)], () => report);
    }
    return run;
  }

  /** The text that stands for these lines in an address. @param {string[]} lines */
  pack(lines) {
    return this.#call(`pack ${lines.join("\n")}`).packed ?? "";
  }

  /** @param {string} packed */
  unpack(packed) {
    return this.#call(`unpack ${packed}`).lines ?? [];
  }

  /** @param {Run} run @param {Part[]} parts @param {(command: string) => Report} obey */
  #extend(run, parts, obey = (command) => this.#call(command)) {
    this.#latest = undefined;
    for (const part of parts) {
      const frame = { ...part, end: 0, time: 0, code: run.frames.at(-1)?.code };
      for (const command of part.commands) {
        const { steps, time, nodes, code, violation, solved, late, forbidden, difference } = obey(command);
        run.steps = command.startsWith("start ") ? steps : run.steps.concat(steps);
        run.nodes = nodes;
        Object.assign(frame, { end: run.steps.length, time, code: code ?? frame.code, violation, solved, late, forbidden, difference });
      }
      run.frames.push(frame);
    }
    this.#latest = run.frames.at(-1);
    return run;
  }

  /** Throws an error whose text is for the user. @param {string} command */
  #call(command) {
    const report = this.#attempt(command);
    if (report.error) throw new Error(report.error);
    return report;
  }

  /** @param {string} command @returns {Report} */
  #attempt(command) {
    if (!this.core) throw new Error("This page has only recordings. Open the address in the playground.");
    const bytes = new TextEncoder().encode(command);
    this.#buffer(bytes.length).set(bytes);
    return JSON.parse(new TextDecoder().decode(this.#buffer(this.core.playground_run())));
  }

  /** The module's memory moves when it grows, so a view is good only until the next call. @param {number} length */
  #buffer(length) {
    const address = this.core.playground_buffer(length);
    return new Uint8Array(this.core.memory.buffer, address, length);
  }
}
