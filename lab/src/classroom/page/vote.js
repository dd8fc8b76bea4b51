// Shows a button for each server. Only the last vote of a browser counts.

const ballot = localStorage.ballot ??= Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join("");
const { servers } = await (await fetch("/votes")).json();
for (const { id } of servers) {
  const button = document.createElement("button");
  button.textContent = id;
  button.addEventListener("click", async () => {
    const { ok } = await fetch(`/vote/${id}/${ballot}`, { method: "POST" }).catch(() => ({ ok: false }));
    document.getElementById("voted").textContent = ok ? `You voted for ${id}.` : "Your vote was not counted.";
  });
  document.getElementById("servers").append(button);
}
