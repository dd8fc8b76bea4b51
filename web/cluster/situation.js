// What is true now: which servers live and lead, and which links work. The banner, the map and the tables all show this.

// How long the other servers get to notice a death, before the page blames its own connection.
const NOTICE_MS = 1500;
const ROLES = { LEADER: "leader", FOLLOWER: "follower", ELECTION_IN_PROGRESS: "candidate" };
// The look and the name of each status but "up", and what the banner says about one such server and about several.
const STATUSES = {
  dead: ["down", "dead", "is dead", "are dead"],
  paused: ["asleep", "paused", "is paused", "are paused"],
  silent: ["asleep", "silent", "does not answer", "do not answer"],
  starting: ["unknown", "starting", "is starting", "are starting"],
  unknown: ["unknown", "no connection"],
  unreached: ["unknown", "alive", "is alive, but this browser cannot reach it", "are alive, but this browser cannot reach them"],
  full: ["unknown", "alive", "is alive, but too many pages watch it", "are alive, but too many pages watch them"],
};

const listed = (words) => new Intl.ListFormat("en-GB").format(words);
export const pairsOf = (list) => list.flatMap((one, at) => list.slice(at + 1).map((other) => [one, other]));
export const hasLink = (links, one, other) => links.some((link) => link.includes(one) && link.includes(other));
export const isAlive = ({ status }) => ["up", "unreached", "full"].includes(status);

// `lines` are those of a story. `faults` are the teacher's in a lesson; without them, the servers' own views decide.
export function situationOf(lines, faults = null, now = performance.now()) {
  const witnesses = lines.filter((line) => line.link === "up" && line.view);
  const servers = lines.map((line) => serverOf(line, statusOf(line, witnesses, faults, now), witnesses));
  const isBroken = ([one, other]) => !one.view.live.includes(other.id) || !other.view.live.includes(one.id);
  const cuts = faults?.cuts ?? pairsOf(witnesses).filter(isBroken).map((pair) => pair.map(({ id }) => id));
  return { servers, cuts, delayed: faults?.delayed ?? [], isSlow: faults?.slow ?? false };
}

// A closed connection does not prove that a server is dead: the browser may lack its certificate, or a route to it.
function statusOf({ id, link, linkAt }, witnesses, faults, now) {
  const fault = faults?.servers.find((server) => server.id === id);
  if (fault && !fault.runs) return "dead";
  if (fault?.sleeps) return "paused";
  if (link === "up" || link === "full") return link;
  const isVouchedFor = witnesses.some(({ view }) => view.live.includes(id));
  if (link === "silent" && (fault || !isVouchedFor)) return "silent";
  if (fault) return "starting";
  if (isVouchedFor) return now - linkAt > NOTICE_MS ? "unreached" : "unknown";
  return witnesses.length > 0 ? "dead" : "unknown";
}

function serverOf(line, status, witnesses) {
  const { id, address, view } = line;
  const counter = (term) => Number.parseInt(term, 10) || 0;
  if (status === "up") {
    const role = ROLES[line.state] ?? "no leader";
    const look = ["leader", "follower"].includes(role) ? role : "election";
    return { id, view, status, look, role, leader: line.leader, term: view?.log?.current_term ?? counter(line.term) };
  }
  const follower = isAlive({ status }) && witnesses.find((other) => other.leader === id);
  if (follower) return { id, view, address, status, look: "leader", role: "leader", term: counter(follower.term) };
  const [look, role] = STATUSES[status];
  return { id, view, address, status, look, role, term: 0 };
}

// The ids of the living servers, in groups that no link connects.
function sidesOf({ servers, cuts }) {
  const left = new Set(servers.filter(isAlive).map(({ id }) => id));
  const sides = [];
  for (const first of left) {
    const side = new Set([first]);
    for (const one of side) {
      left.delete(one);
      for (const other of left) if (!hasLink(cuts, one, other)) side.add(other);
    }
    sides.push(servers.map(({ id }) => id).filter((id) => side.has(id)));
  }
  return sides;
}

// The text of the banner, and its look.
export function headline(situation) {
  const { servers } = situation;
  if (servers.every(({ status }) => status === "unknown")) return { look: "", text: "This browser reaches no server." };
  const sides = sidesOf(situation);
  const leaders = servers.filter(({ role }) => role === "leader").sort((one, other) => other.term - one.term);
  const look = ["down", "leader"][leaders.length] ?? "election";
  return { look, text: [aboutLeaders(leaders, servers, sides), ...aboutServers(servers), ...aboutLinks(situation, sides)].join(" ") };
}

function aboutLeaders(leaders, servers, sides) {
  if (leaders.length === 1) return `${leaders[0].id} leads in term ${leaders[0].term}.`;
  if (leaders.length > 1) return `${leaders.length} leaders: ${listed(leaders.map(({ id, term }) => `${id} in term ${term}`))}.`;
  const voters = servers.find(({ status, view }) => status === "up" && view?.log)?.view.log.voters;
  const isMajority = (side) => 2 * side.filter((id) => voters.includes(id)).length > voters.length;
  if (voters?.length && !sides.some(isMajority)) return "No leader: there is no majority.";
  const candidates = servers.filter(({ role }) => role === "candidate").map(({ id }) => id);
  if (candidates.length === 0) return "No leader.";
  return `No leader: ${listed(candidates)} ${candidates.length === 1 ? "campaigns" : "campaign"}.`;
}

function aboutServers(servers) {
  return Object.entries(STATUSES).flatMap(([status, [, , ofOne, ofSeveral]]) => {
    const ids = servers.filter((server) => server.status === status).map(({ id }) => id);
    return ids.length > 0 && ofOne ? [`${listed(ids)} ${ids.length === 1 ? ofOne : ofSeveral}.`] : [];
  });
}

function aboutLinks({ cuts, delayed, isSlow }, sides) {
  const about = (links, state) => {
    const inSides = links.filter((link) => sides.some((side) => link.every((id) => side.includes(id))));
    const names = listed(inSides.map((link) => link.join("–")));
    return inSides.length > 0 && (inSides.length === 1 ? `The link ${names} is ${state}.` : `The links ${names} are ${state}.`);
  };
  const split = sides.length > 1 && `The network is split: ${sides.map((side) => side.join(" ")).join(" | ")}.`;
  return [split, about(cuts, "cut"), about(delayed, "slow"), isSlow && "The network is slow."].filter(Boolean);
}
