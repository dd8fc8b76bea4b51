// The vote as the class sees it on the teacher's page: where to vote, and the votes so far.

import { fill, html, svg } from "./cluster/dom.js";

// The light border that a QR code needs, in modules.
const QUIET_ZONE = 4;

const code = html("div", "code");
const address = html("p", "address");
const tally = html("table", "tally");
const kill = html("button", "");
const close = html("button", "", "Close");
const dialog = html("dialog", "", html("h1", "", "Which server dies?"), code, tally, address, html("p", "actions", kill, close));
close.addEventListener("click", () => dialog.close());
document.body.append(dialog);

// Shows the vote. `carryOut` kills the server with the most votes.
export async function openPoll(token, carryOut) {
  const found = await (await fetch(`/${token}/class`)).json();
  const isLocal = new URL(found.address).origin === location.origin;
  const hint = html("p", "", "Only this machine can vote. For the phones of the class, start with --vote-listen 0.0.0.0:7101");
  code.replaceChildren(isLocal ? hint : qrCode(found.code));
  address.textContent = found.address;
  kill.onclick = () => {
    dialog.close();
    carryOut();
  };
  dialog.showModal();
  close.focus();
}

export function showVotes(servers) {
  const most = Math.max(...servers.map(({ votes }) => votes));
  const rowOf = ({ id, votes }) => {
    const bar = html("div", "bar");
    bar.style.width = `${(100 * votes) / Math.max(most, 1)}%`;
    return html("tr", "", html("td", "", id), html("td", "wide", bar), html("td", "", votes));
  };
  fill(tally, servers.map(rowOf));
  fill(kill, [new Text(most > 0 ? `Kill ${servers.find(({ votes }) => votes === most).id}` : "No votes yet")]);
  kill.disabled = most === 0;
}

function qrCode(rows) {
  const size = rows.length + 2 * QUIET_ZONE;
  const squares = rows.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : "")));
  return svg("svg", { viewBox: `${-QUIET_ZONE} ${-QUIET_ZONE} ${size} ${size}`, "shape-rendering": "crispEdges" }, svg("path", { d: squares.join("") }));
}
