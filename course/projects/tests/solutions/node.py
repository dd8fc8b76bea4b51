"""A solution of the first project. node.toml plants mistakes in it."""

import json
import os
import queue
import socket
import struct
import sys
import threading
import time
from collections import defaultdict
from contextlib import suppress

ME, HOST = sys.argv[2], "127.0.0.1"
OPTIONS = {name: int(value) for name, value in zip(sys.argv[3::2], sys.argv[4::2])}
PORTS = range(OPTIONS["--discovery-port"], OPTIONS["--discovery-port"] + 8)
INFO = {"server_id": ME, "ip_address": HOST, "port": OPTIONS["--public-port"], "number_of_rooms": 0}
BAD_INPUT = (OSError, ValueError, KeyError, TypeError, struct.error)
LOCK = threading.Lock()
PEERS, CLIENTS, DIALED = {}, {}, set()


def message(kind, body=None, **fields):
    content = "" if body is None else json.dumps(body)
    return {"message_id": os.urandom(8).hex(), "message_type": kind, "sender_id": ME, "content": content, **fields}


def announcement():
    return message("DISCOVERY", {"Server": INFO})


def spawn(work, *args):
    threading.Thread(target=work, args=args, daemon=True).start()


class Link:
    def __init__(self, sock):
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock, self.stream, self.queue = sock, sock.makefile("rb"), queue.SimpleQueue()
        spawn(self.write)

    def read(self):
        [size] = struct.unpack(">I", self.stream.read(4))
        if size > 1 << 20:
            raise ValueError("too long")
        m = json.loads(self.stream.read(size))
        self.heard = time.monotonic()
        return {"room_id": "", "content": "", "vector_clock": {}, **m}

    def send(self, m):
        body = json.dumps(m).encode()
        self.queue.put(struct.pack(">I", len(body)) + body)

    def write(self):
        with suppress(OSError):
            while frame := self.queue.get():
                self.sock.sendall(frame)

    def close(self):
        self.queue.put(None)
        with suppress(OSError):
            self.sock.shutdown(socket.SHUT_RDWR)


def own_count(m):
    return m["vector_clock"].get(m["sender_id"], 0)


def covers(clock, m):
    return own_count(m) <= clock.get(m["sender_id"], 0)


class Room:
    def __init__(self):
        self.members, self.history, self.clock, self.held = set(), [], {}, {}

    def is_ready(self, m):
        causes = all(count <= self.clock.get(name, 0) for name, count in m["vector_clock"].items() if name != m["sender_id"])
        return causes and own_count(m) == self.clock.get(m["sender_id"], 0) + 1

    def deliver(self, m):
        self.history.append(m)
        self.clock[m["sender_id"]] = own_count(m)
        for name in self.members:
            CLIENTS[name].send(m)

    def accept(self, m):
        if covers(self.clock, m):
            return  # duplicate
        self.held[m["sender_id"], own_count(m)] = m
        while ready := [key for key, held in self.held.items() if self.is_ready(held)]:
            self.deliver(self.held.pop(ready[0]))


class Election:
    def restart(self):
        self.ring = sorted([ME, *PEERS])
        self.leader = None if PEERS else ME
        self.begin(0)

    def begin(self, phase):
        self.phase, self.replies = phase, set()
        for direction in ("Left", "Right"):
            self.send("Probe", id=ME, k=phase, d=1, direction=direction)

    def send(self, kind, **fields):
        place = self.ring.index(ME) + (-1 if fields.get("direction") == "Left" else 1)
        if peer := PEERS.get(self.ring[place % len(self.ring)]):
            peer.send(message("ELECTION", [self.ring, {kind: fields}]))

    def repeat(self):
        if self.leader is None:
            self.begin(self.phase)
        elif self.leader == ME:
            self.send("Leader", id=ME)  # again

    def receive(self, ring, step):
        [(kind, fields)] = step.items()
        if ring == self.ring:
            getattr(self, "on_" + kind.lower())(**fields)

    def on_probe(self, id, k, d, direction):
        if id == ME:
            self.leader = ME
            self.send("Leader", id=ME)
        elif id < ME:
            return
        elif d < 2**k:
            self.send("Probe", id=id, k=k, d=d + 1, direction=direction)
        else:
            self.send("Reply", id=id, k=k, direction="Left" if direction == "Right" else "Right")

    def on_reply(self, id, k, direction):
        if id != ME:
            self.send("Reply", id=id, k=k, direction=direction)
        elif k == self.phase:
            self.replies.add(direction)
            if len(self.replies) == 2:
                self.begin(self.phase + 1)

    def on_leader(self, id):
        if id != ME:  # another
            self.leader = id
            self.send("Leader", id=id)


def from_client(name, link, m):
    kind, room = m["message_type"], m["room_id"] and ROOMS[m["room_id"]]
    if kind == "JOIN_ROOM":
        room.members.add(name)
        if m["vector_clock"]:
            link.send(message("SYNC", room_id=m["room_id"], vector_clock=dict(room.clock)))
        for each in [message("JOIN_ROOM", room_id=m["room_id"]), *room.history]:
            link.send(each)
    elif kind == "LEAVE_ROOM":
        room.members.discard(name)  # leaves
        link.send(message("LEAVE_ROOM", room_id=m["room_id"]))
    elif kind == "CHAT":
        if not (room and name in room.members and m["sender_id"] == name and room.is_ready(m) and len(m["content"].encode()) <= 4096):
            return link.send(message("CHAT", content="refused"))
        room.accept(m)
        broadcast(m)  # own
    elif kind == "SYNC":
        room.accept(json.loads(m["content"]))


def from_peer(name, link, m):
    if m["message_type"] == "ELECTION":
        ELECTION.receive(*json.loads(m["content"]))
    elif m["message_type"] == "CHAT":
        ROOMS[m["room_id"]].accept(m)
    elif m["message_type"] == "SYNC":
        for each in ROOMS[m["room_id"]].history:
            if not covers(m["vector_clock"], each):
                link.send(each)


def broadcast(m):
    for link in PEERS.values():
        link.send(m)


def serve(sock, has_dialed=False):
    link = Link(sock)
    with suppress(*BAD_INPUT):
        if has_dialed:
            link.send(announcement())
        sock.settimeout(5 if has_dialed else 10)
        hello = link.read()
        sock.settimeout(None)
        name, is_peer = hello["sender_id"], hello["message_type"] == "DISCOVERY"
        table = PEERS if is_peer else CLIENTS
        link.info = is_peer and json.loads(hello["content"])["Server"]
        with LOCK:
            if name in table:
                return link.close()
            table[name] = link
            if is_peer and not has_dialed:
                link.send(announcement())  # back
            if is_peer:
                ELECTION.restart()  # comes
        with suppress(*BAD_INPUT):
            while m := link.read():
                with LOCK:
                    (from_peer if is_peer else from_client)(name, link, m)
        with LOCK:
            del table[name]
            for room in ROOMS.values():
                room.members.discard(name)  # ends
            if is_peer:
                ELECTION.restart()  # goes
    link.close()


def dial(info):
    with suppress(OSError):
        serve(socket.create_connection((info["ip_address"], info["port"]), 5), True)
    with LOCK:
        DIALED.discard(info["server_id"])


def on_datagram(body, address):
    if body == "Client":
        if ELECTION.leader == ME:
            servers = {ME: INFO, **{name: link.info for name, link in PEERS.items()}}
            UDP.sendto(json.dumps(message("DISCOVERY", {"Rooms": {"rooms": [], "servers": servers}})).encode(), address)
    elif (name := body["Server"]["server_id"]) > ME and name not in DIALED:
        DIALED.add(name)
        spawn(dial, body["Server"])


def listen():
    while True:
        with suppress(*BAD_INPUT):  # datagram
            data, address = UDP.recvfrom(1 << 16)
            with LOCK:
                on_datagram(json.loads(json.loads(data)["content"]), address)


def beat():
    for port in PORTS:
        with suppress(OSError):
            UDP.sendto(json.dumps(announcement()).encode(), (HOST, port))
    for table, timeout in ((PEERS, 3), (CLIENTS, 10)):
        for link in table.values():
            link.send(message("HEARTBEAT", {"node_type": "Server"}))
            if time.monotonic() - link.heard > timeout:
                link.close()
    for name, room in ROOMS.items():
        broadcast(message("SYNC", room_id=name, vector_clock=room.clock))


def every(seconds, work):
    while True:
        time.sleep(seconds)
        with LOCK:
            work()


ROOMS, ELECTION, UDP = defaultdict(Room), Election(), socket.socket(type=socket.SOCK_DGRAM)
ELECTION.restart()
for each in PORTS:
    with suppress(OSError):
        UDP.bind((HOST, each))
        break
listener = socket.create_server((HOST, OPTIONS["--port"]))
spawn(listen)
spawn(every, 0.5, beat)
spawn(every, 1, ELECTION.repeat)
while True:
    spawn(serve, listener.accept()[0])
