"""A solution of all stages of the second project, with one core for sockets and simulator. raft_complete.toml plants mistakes in it."""

import json
import os
import queue
import random
import socket
import struct
import sys
import threading
import time

EMPTY = {"last_index": 0, "last_term": 0, "forgotten": 0, "posts": [], "clients": {}}


class Raft:
    """A client's address is whatever the caller passes as `client`. Times are milliseconds."""

    def __init__(self, me, peers, seed, saved, keep):
        self.me, self.peers, self.random, self.keep = me, peers, random.Random(seed), keep
        self.majority = (len(peers) + 1) // 2 + 1
        self.term, self.vote, self.log = saved["term"], saved["voted_for"], saved["log"]
        self.restore(saved.get("snapshot") or EMPTY)  # restart
        self.role, self.leader, self.now, self.beat_at = "follower", None, 0, 0
        self.out, self.changed, self.waiting, self.reads = [], False, {}, []
        self.restart_timer()

    def restore(self, snapshot):
        self.snapshot, self.base = snapshot, snapshot["last_index"]
        self.commit = self.applied = self.base
        self.forgotten, self.chat, self.clients = snapshot["forgotten"], list(snapshot["posts"]), dict(snapshot["clients"])

    def output(self):
        self.apply()
        self.answer_reads()
        output = {"send": self.out, "commit": self.commit}
        if self.changed:
            output["save"] = {"term": self.term, "voted_for": self.vote, "snapshot": self.snapshot, "log": self.log}
        self.out, self.changed = [], False
        return output

    def send(self, peer, kind, **fields):
        self.out.append([peer, {"type": kind, "term": self.term, **fields}])

    def answer(self, client, kind, **fields):
        self.out.append([client, {"type": kind, **fields}])

    def last(self):
        return self.base + len(self.log)

    def term_at(self, index):
        if index == self.base:
            return self.snapshot["last_term"]
        return self.log[index - self.base - 1]["term"] if self.base < index <= self.last() else None

    def restart_timer(self):
        self.deadline = self.now + self.random.randrange(1000, 2000)

    def tick(self):
        if self.role != "leader" and self.now >= self.deadline:
            self.term, self.vote, self.changed = self.term + 1, self.me, True
            self.role, self.leader, self.votes, self.beat_at = "candidate", None, {self.me}, 0
            self.restart_timer()
        if self.now >= self.beat_at and self.role != "follower":
            self.beat_at = self.now + 80
            for peer in self.peers:
                if self.role == "leader":
                    self.replicate(peer)  # heartbeat
                else:
                    self.send(peer, "REQUEST_VOTE", last_log_index=self.last(), last_log_term=self.term_at(self.last()))
            if self.reads:
                self.probe()  # again

    def receive(self, m, client):
        if m.get("term", 0) > self.term:
            if self.role == "leader":
                self.restart_timer()
            self.term, self.vote, self.leader, self.role, self.changed = m["term"], None, None, "follower", True
            for each in self.waiting.values():
                self.answer(each, "NOT_LEADER", leader=None)
            for each, _, _ in self.reads:
                self.answer(each, "NOT_LEADER", leader=None)  # read
            self.waiting, self.reads = {}, []
        getattr(self, "on_" + m["type"].lower())(m, m["from"] if "term" in m else client)

    def on_request_vote(self, m, peer):
        fresh = (m["last_log_term"], m["last_log_index"]) >= (self.term_at(self.last()), self.last())
        granted = m["term"] == self.term and self.vote in (None, peer) and fresh
        if granted:
            self.vote, self.changed = peer, True
            self.restart_timer()
        self.send(peer, "VOTE", granted=granted)

    def on_vote(self, m, peer):
        if self.role == "candidate" and m["term"] == self.term and m["granted"]:
            self.votes.add(peer)
            if len(self.votes) >= self.majority:
                self.role, self.leader = "leader", self.me
                self.next, self.match = dict.fromkeys(self.peers, self.last() + 1), dict.fromkeys(self.peers, 0)
                self.round, self.probed = 0, dict.fromkeys(self.peers, 0)
                self.append(None)

    def append(self, post):
        self.log.append({"term": self.term, "post": post})
        self.changed = True
        for peer in self.peers:
            self.replicate(peer)

    def replicate(self, peer):
        previous = self.next[peer] - 1
        if previous < self.base:
            return self.send(peer, "INSTALL_SNAPSHOT", snapshot=self.snapshot)
        entries = self.log[previous - self.base:][:32]
        self.send(peer, "APPEND_ENTRIES", prev_log_index=previous, prev_log_term=self.term_at(previous), entries=entries, leader_commit=self.commit)

    def follows(self, m, peer):
        if m["term"] < self.term:
            return self.send(peer, "APPENDED", success=False, index=0)
        self.role, self.leader = "follower", peer
        self.restart_timer()  # heard
        return True

    def on_append_entries(self, m, peer):
        previous = m["prev_log_index"]
        if not self.follows(m, peer):  # entries
            return
        if previous >= self.base and self.term_at(previous) != m["prev_log_term"]:
            return self.send(peer, "APPENDED", success=False, index=min(previous - 1, self.last()))
        for index, entry in enumerate(m["entries"], previous + 1):
            if index > self.base and self.term_at(index) != entry["term"]:
                self.log[index - self.base - 1:], self.changed = [entry], True
        end = previous + len(m["entries"])
        self.commit = max(self.commit, min(m["leader_commit"], end))
        self.send(peer, "APPENDED", success=True, index=end)

    def on_install_snapshot(self, m, peer):
        snapshot, index = m["snapshot"], m["snapshot"]["last_index"]
        if not self.follows(m, peer):  # snapshot
            return
        if index > self.commit:
            self.log = self.log[index - self.base:] if self.term_at(index) == snapshot["last_term"] else []
            self.restore(snapshot)  # install
            self.changed = True  # install
        self.send(peer, "APPENDED", success=True, index=index)

    def on_appended(self, m, peer):
        if self.role != "leader" or m["term"] != self.term:
            return
        if m["success"] and m["index"] > self.match[peer]:
            self.match[peer], self.next[peer] = m["index"], m["index"] + 1
            index = sorted([self.last(), *self.match.values()])[-self.majority]
            if self.term_at(index) == self.term:
                self.commit = index
            if m["index"] < self.last():
                self.replicate(peer)
        elif not m["success"] and self.match[peer] <= m["index"] < self.next[peer] - 1:
            self.next[peer] = m["index"] + 1
            self.replicate(peer)

    def apply(self):
        while self.applied < self.commit:
            self.applied += 1
            if post := self.log[self.applied - self.base - 1]["post"]:
                self.apply_post(post, post["client"], post["seq"])
        if self.keep and self.applied - self.base >= self.keep:
            chat = {"forgotten": self.forgotten, "posts": list(self.chat), "clients": dict(self.clients)}
            self.snapshot = {"last_index": self.applied, "last_term": self.term_at(self.applied), **chat}
            self.log, self.base = self.log[self.applied - self.base:], self.applied
            self.changed = True  # compacted

    def apply_post(self, post, name, seq):
        if seq > self.clients.get(name, {"seq": 0})["seq"]:
            self.chat.append(post)
            self.clients[name] = {"seq": seq, "position": self.forgotten + len(self.chat)}
            if self.keep and len(self.chat) > self.keep:
                del self.chat[0]
                self.forgotten += 1
        if (client := self.waiting.pop((name, seq), None)) and seq == self.clients[name]["seq"]:
            self.answer(client, "POSTED", seq=seq, position=self.clients[name]["position"])

    def on_get_status(self, m, client):
        self.answer(client, "STATUS", term=self.term, leader=self.leader)

    def on_post(self, m, client):
        if self.role != "leader":
            return self.answer(client, "NOT_LEADER", leader=self.leader)
        self.waiting[m["from"], m["seq"]] = client
        self.append({"client": m["from"], "seq": m["seq"], "text": m["text"], "time": 0})

    def on_read(self, m, client):
        if m["after"] < self.forgotten:
            return self.answer(client, "FORGOTTEN", up_to=self.forgotten)
        self.answer(client, "MESSAGES", posts=self.chat[m["after"] - self.forgotten:][:32])

    def on_read_latest(self, m, client):
        if self.role != "leader":  # read
            return self.answer(client, "NOT_LEADER", leader=self.leader)  # at once
        self.round += 1
        self.reads.append((client, m, self.round))
        self.probe()  # first

    def probe(self):
        for peer in self.peers:
            self.send(peer, "PROBE", round=self.round)

    def on_probe(self, m, peer):
        self.send(peer, "PROBED", round=m["round"] if m["term"] == self.term else 0)

    def on_probed(self, m, peer):
        if self.role == "leader" and m["term"] == self.term:
            self.probed[peer] = max(self.probed[peer], m["round"])

    def answer_reads(self):
        if self.reads and self.term_at(self.commit) == self.term:
            answered = sorted([self.round, *self.probed.values()])[-self.majority]
            for read in [read for read in self.reads if read[2] <= answered]:
                self.reads.remove(read)
                self.on_read(read[1], read[0])


def simulate():
    for line in map(json.loads, sys.stdin):
        if line["event"] == "start":
            raft = Raft(line["id"], line["peers"], line["seed"], line["saved"], line.get("keep"))
        raft.now = line["now"]
        if line["event"] == "tick":
            raft.tick()
        elif line["event"] == "message":
            raft.receive(line["message"], line["message"]["from"])
        print(json.dumps(raft.output()), flush=True)


def frame(message):
    body = json.dumps({"from": ME, **message}, ensure_ascii=False).encode()
    return struct.pack(">I", len(body)) + body


def save(state):
    with open(FILE + ".new", "w") as file:
        file.write(json.dumps(state))
        file.flush()
        os.fsync(file.fileno())
    os.replace(FILE + ".new", FILE)


def step(work, *args):
    with LOCK:
        RAFT.now = (time.monotonic() - START) * 1000
        work(*args)
        output = RAFT.output()
        if "save" in output:
            save(output["save"])
        for to, message in output["send"]:
            box = OUT.get(to, to)
            if not box.full():
                box.put(frame(message))


def sender(peer):
    host, port = CLUSTER[peer].split(":")
    link = None
    while data := OUT[peer].get():
        try:
            if link is None:
                link = socket.create_connection((host, int(port)), 1)
                link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            link.sendall(data)
        except OSError:
            link = None


def reader(link):
    with link, link.makefile("rb") as stream:
        while True:
            try:
                [size] = struct.unpack(">I", stream.read(4))
                m, box = json.loads(stream.read(size)), queue.Queue()
                step(RAFT.receive, m, box)
                if "term" not in m:
                    link.sendall(box.get())
            except (ConnectionError, ValueError, struct.error):
                return


def ticker():
    while True:
        time.sleep(0.02)
        step(RAFT.tick)


def spawn(work, *args):
    threading.Thread(target=work, args=args, daemon=True).start()


def crash(failure):
    sys.__excepthook__(*failure[:3])
    os._exit(101)


if sys.argv[1] == "simulate":
    sys.exit(simulate())
ME, OPTIONS = sys.argv[2], dict(zip(sys.argv[3::2], sys.argv[4::2]))
CLUSTER = dict(each.split("=") for each in OPTIONS["--cluster"].split(","))
FILE, SAVED = os.path.join(OPTIONS["--data"], "state.json"), {"term": 0, "voted_for": None, "log": []}
os.makedirs(OPTIONS["--data"], exist_ok=True)
if os.path.exists(FILE):
    with open(FILE) as source:
        SAVED = json.load(source)
OUT = {peer: queue.Queue(256) for peer in CLUSTER if peer != ME}
LOCK, START, threading.excepthook = threading.Lock(), time.monotonic(), crash
RAFT = Raft(ME, list(OUT), None, SAVED, int(OPTIONS.get("--keep", 0)))
listener = socket.create_server(("127.0.0.1", int(OPTIONS["--port"])))
for each in OUT:
    spawn(sender, each)
spawn(ticker)
while True:
    spawn(reader, listener.accept()[0])
