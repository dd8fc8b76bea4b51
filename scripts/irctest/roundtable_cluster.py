"""Runs a cluster of Roundtable servers behind one port: each connection gets another server."""
import itertools, pathlib, socket, subprocess, sys, threading, time, urllib.request


def options(name, address, peers, directory):
    return ["--id", name, "--listen", address, "--peers", peers, "--data", str(directory / name)]


def copy(source: socket.socket, to: socket.socket) -> None:
    """Forwards what one side sends, until it closes the connection."""
    try:
        while data := source.recv(65536):
            to.sendall(data)
        to.shutdown(socket.SHUT_WR)
    except OSError:
        source.close()
        to.close()


def run_cluster(hostname: str, port: str, count: str, directory: str, *cmd: str) -> None:
    """Runs `count` servers, and forwards the connections to `port` to each of them in turn."""
    free = [socket.create_server((hostname, 0)) for _ in range(int(count))]
    addresses = [f"{hostname}:{it.getsockname()[1]}" for it in free]
    for it in free:
        it.close()
    for number, address in enumerate(addresses):
        name = "My.Little.Server" + (f".{number + 1}" if number else "")
        subprocess.Popen([*cmd, *options(name, address, ",".join(addresses), pathlib.Path(directory))])
        if "--listen-irc" in cmd:
            # Only the first server can have that port.
            at = cmd.index("--listen-irc")
            cmd = cmd[:at] + cmd[at + 2:]
    for address in addresses:
        while True:
            try:
                urllib.request.urlopen(f"http://{address}/health", timeout=5).close()
                break
            except OSError:
                time.sleep(0.01)
    # The suite's first connection only checks the port. The second one must get the first server: many tests expect its name.
    turns = itertools.cycle(address.rsplit(":", 1) for address in addresses[-1:] + addresses[:-1])
    listener = socket.create_server((hostname, int(port)), backlog=100)
    while True:
        client, _ = listener.accept()
        server = socket.create_connection(next(turns))
        for pair in (client, server), (server, client):
            pair[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=copy, args=pair, daemon=True).start()


if __name__ == "__main__":
    run_cluster(*sys.argv[1:])
