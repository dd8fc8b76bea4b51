//! The lab `framing`: the grader is the other end of a real connection on loopback.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use textbook::domain::{Message, MessageType};
use textbook::error::{Error, Result};
use textbook::network::TCPConnection;

use crate::{Broken, Outcome, Runs, Stage, Story, broken, panicked};

/// Each stage ends with runs on a connection that has been used before.
pub(crate) const STAGES: &[Stage] = &[
    Stage {
        name: "send",
        runs: Runs::Cases(5),
        play: |run, story| if run < 4 { send(run, story) } else { sends_twice(story).map(drop) },
    },
    Stage { name: "receive", runs: Runs::Cases(2 * 3), play: receive },
    Stage { name: "pieces", runs: Runs::Cases(CUTS.len() + 2), play: pieces },
    Stage { name: "bad-input", runs: Runs::Cases(2 * BAD_STREAMS.len()), play: bad_input },
    Stage {
        name: "bad-network",
        runs: Runs::Cases(2 * 3),
        play: |run, story| [closed, full, silent][run % 3](open(run >= 3, story)?, story),
    },
];

/// The student's end of a connection, and the grader's.
type Ends = (TCPConnection, TcpStream);

const FORMAT: &str = "a frame is four bytes of length, big-endian, and then the JSON";
/// Where a frame is cut in two.
const CUTS: [usize; 6] = [20, 4, 1, 2, 3, 60];
/// How long the reader has to make something of a first piece. Correct code passes however slow it is.
const PAUSE: Duration = Duration::from_millis(100);
/// How long a call may take when all its bytes are there.
const PATIENCE: Duration = Duration::from_secs(5);
/// What the other side sends before it closes, what that is, and whether it is `Error::Invalid`.
const BAD_STREAMS: [(&[u8], &str, bool); 7] = [
    (b"", "nothing", false),
    (b"\0\0\0\x09{}", "the length 9 and two bytes", false),
    (b"\0\0\0\x02{}", "a frame that holds {}", true),
    (b"\0\0\0\x01\xff", "a frame that is not UTF-8", true),
    (
        b"\0\0\0\x46{\"message_id\":\"1\",\"message_type\":\"CHAT\",\"sender_id\":\"a\",\"content\":\"\xff\"}",
        "a message with a byte that is not UTF-8 in its text",
        true,
    ),
    (b"\0\x10\0\x01", "a length that is one above FRAME_BYTES_MAX", true),
    (b"GET / HTTP/1.1", "an HTTP request, whose first bytes read as a length of 1.2 GB", true),
];

fn connect() -> Ends {
    let connect = || {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let socket = TcpStream::connect(listener.local_addr()?)?;
        std::io::Result::Ok((TCPConnection { socket }, listener.accept()?.0))
    };
    connect().expect("the grader needs connections on loopback")
}

fn sends_twice(story: &mut Story) -> std::result::Result<Ends, Broken> {
    let (conn, mut other) = connect();
    other.set_read_timeout(Some(PATIENCE)).expect("the timeout is not zero");
    for msg in ["first", "second"].map(chat) {
        let (result, mut bytes) = (conn.send(&msg), vec![0; frame(&msg).len()]);
        story.push(format!("send is called with {:?}, and returns {result:?}.", msg.content));
        if result.is_err() || other.read_exact(&mut bytes).is_err() || bytes != frame(&msg) {
            broken(FORMAT, "One connection carries many frames, so `send` must leave it open.")?;
        }
    }
    Ok((conn, other))
}

/// A connection. With `has_past`, it has carried messages in both directions.
fn open(has_past: bool, story: &mut Story) -> std::result::Result<Ends, Broken> {
    if !has_past {
        return Ok(connect());
    }
    let ((conn, mut other), msg) = (sends_twice(story)?, chat("an answer"));
    story.push("The other side answers.".into());
    let _ = other.write_all(&frame(&msg));
    let socket = conn.socket.try_clone().expect("the grader needs a few files");
    let results = start_receiving(TCPConnection { socket }, 1);
    expect(&results, &msg, "The connection stays open.", story).map(|()| (conn, other))
}

fn chat(text: &str) -> Message {
    Message { content: text.to_string(), ..Message::in_room(MessageType::Chat, "alice", "lobby") }
}

fn frame(msg: &Message) -> Vec<u8> {
    let json = msg.serialize();
    [&(json.len() as u32).to_be_bytes(), json.as_bytes()].concat()
}

fn send(run: usize, story: &mut Story) -> Outcome {
    let too_long = "x".repeat(TCPConnection::FRAME_BYTES_MAX);
    let msg = chat(["hi", "Grüße 🦀", &too_long[..500_000], &too_long][run]);
    let (json, (conn, mut other)) = (msg.serialize(), connect());
    let (length, characters) = (json.len() as u32, json.chars().count() as u32);
    story.push(format!(
        "send is called with JSON of {length} bytes, which are {characters} characters."
    ));
    let reader = thread::spawn(move || {
        let mut bytes = Vec::new();
        other.read_to_end(&mut bytes).map_or_default(|_| bytes)
    });
    let result = conn.send(&msg);
    conn.close();
    let bytes = reader.join().unwrap_or_default();
    let prefix = &bytes[..bytes.len().min(4)];
    story.push(format!(
        "It returns {result:?}. {} bytes arrive, the first being {prefix:02x?}.",
        bytes.len()
    ));

    if json.len() > TCPConnection::FRAME_BYTES_MAX {
        if matches!(result, Err(Error::Invalid(_))) && bytes.is_empty() {
            return Ok(());
        }
        return broken("no frame exceeds the limit", "Check the length before you write anything.");
    }
    match prefix {
        _ if bytes == frame(&msg) && result.is_ok() => Ok(()),
        _ if prefix == length.to_be_bytes() => broken(
            FORMAT,
            "The length is right, but not the rest. `write` may take only a part; `write_all` takes all.",
        ),
        _ if prefix == length.to_le_bytes() => {
            broken(FORMAT, "The length is little-endian: its lowest byte comes first.")
        }
        _ if prefix == characters.to_be_bytes() => {
            broken(FORMAT, "The length counts characters, but must count bytes.")
        }
        _ => broken(FORMAT, format!("The frame must begin with {:02x?}.", length.to_be_bytes())),
    }
}

/// Calls `receive` `count` times, on a thread, because wrong code may never return.
fn start_receiving(conn: TCPConnection, count: usize) -> Receiver<Result<Message>> {
    let (sender, results) = mpsc::channel();
    thread::spawn(move || (0..count).try_for_each(|_| sender.send(conn.receive()).ok()));
    results
}

/// Sends the last bytes of a stream. If the reader has given up already, its result says why.
fn finish(mut other: &TcpStream, bytes: &[u8]) {
    let _ = other.write_all(bytes).and_then(|()| other.shutdown(Shutdown::Write));
}

/// Waits for the next result, tells it, and lets `judge` decide.
fn next(
    results: &Receiver<Result<Message>>,
    story: &mut Story,
    judge: impl FnOnce(Result<Message>) -> Outcome,
) -> Outcome {
    match results.recv_timeout(PATIENCE) {
        Ok(result) => {
            story.push(format!("receive returns {:?}.", result.as_ref().map(|msg| &msg.content)));
            judge(result)
        }
        Err(RecvTimeoutError::Disconnected) => panicked(),
        Err(RecvTimeoutError::Timeout) => broken(
            "receive returns when the stream has ended",
            "It never returns. At the end of a stream, every `read` gives 0 bytes.",
        ),
    }
}

fn expect(
    results: &Receiver<Result<Message>>,
    msg: &Message,
    hint: &str,
    story: &mut Story,
) -> Outcome {
    next(results, story, |result| match result {
        Ok(received) if received == *msg => Ok(()),
        _ => broken(
            "each frame becomes one message",
            format!("It must return {:?}. {hint}", msg.content),
        ),
    })
}

fn receive(run: usize, story: &mut Story) -> Outcome {
    let messages = &["one", "two 🦀", "three"].map(chat)[..=run % 3];
    let (conn, other) = open(run >= 3, story)?;
    story.push(format!(
        "The other side sends {} frame(s) in one write, and closes.",
        messages.len()
    ));
    finish(&other, &messages.iter().flat_map(frame).collect::<Vec<_>>());
    let results = start_receiving(conn, messages.len());
    let hint = if run == 0 {
        "The length is big-endian."
    } else {
        "Bytes that are read beyond a frame are lost to the next."
    };
    messages.iter().try_for_each(|msg| expect(&results, msg, hint, story))
}

fn pieces(run: usize, story: &mut Story) -> Outcome {
    let (msg, (conn, mut other)) = (chat("hello"), open(run >= CUTS.len(), story)?);
    let bytes = frame(&msg);
    let (first, rest) = bytes.split_at(CUTS[run % CUTS.len()]);
    story.push(format!("The first {} bytes of a frame arrive.", first.len()));
    other.write_all(first).expect("the connection is new");
    let results = start_receiving(conn, 1);
    thread::sleep(PAUSE);
    story.push(format!("The other {} arrive {PAUSE:?} later.", rest.len()));
    finish(&other, rest);
    expect(
        &results,
        &msg,
        "One `read` may give fewer bytes than were asked for. The next one must ask only for the \
         bytes that are still missing: what it takes beyond them is lost.",
        story,
    )
}

fn bad_input(run: usize, story: &mut Story) -> Outcome {
    const PROPERTY: &str = "a bad frame is Error::Invalid, and a stream that ends is Error::Io";
    let (bytes, description, is_invalid) = BAD_STREAMS[run % BAD_STREAMS.len()];
    let (conn, other) = open(run >= BAD_STREAMS.len(), story)?;
    story.push(format!("The other side sends {description}, and closes."));
    finish(&other, bytes);
    next(&start_receiving(conn, 1), story, |result| match (result, is_invalid) {
        (Err(Error::Invalid(_)), true) | (Err(Error::Io(_)), false) => Ok(()),
        (Ok(_), true) => {
            broken(PROPERTY, "It must be refused, not repaired: the sender wrote something else.")
        }
        (_, true) if bytes.len() > 4 => broken(PROPERTY, "It must be Error::Invalid."),
        (_, true) => broken(
            PROPERTY,
            "It must be Error::Invalid. A length is checked before its bytes are allocated or awaited.",
        ),
        (_, false) => broken(
            PROPERTY,
            "It must be Error::Io. A `read` that gives 0 bytes means that the stream has ended.",
        ),
    })
}

const NETWORK: &str = "an error of the socket is returned as Error::Io";

fn closed((conn, _other): Ends, story: &mut Story) -> Outcome {
    conn.close();
    story.push("The connection is closed. Then send is called.".into());
    match conn.send(&chat("hi")) {
        Err(Error::Io(_)) => Ok(()),
        result => broken(NETWORK, format!("It returns {result:?}, although nothing was sent.")),
    }
}

fn full((conn, mut other): Ends, story: &mut Story) -> Outcome {
    let msg = chat(&"x".repeat(999_983));
    conn.socket.set_write_timeout(Some(PAUSE)).expect("the timeout is not zero");
    story.push("The other side stops reading. send is called until a write times out.".into());
    let sent = (0..100).take_while(|_| conn.send(&msg).is_ok()).count();
    conn.close();
    let mut bytes = Vec::new();
    let _ = other.read_to_end(&mut bytes);
    let expected = frame(&msg);
    let whole = bytes.chunks(expected.len()).take_while(|it| *it == expected).count();
    story.push(format!("It has returned Ok {sent} times. {whole} whole frames arrive."));
    if whole >= sent {
        return Ok(());
    }
    broken(
        "Ok means that the whole frame was written",
        "`write` may take only a part; `write_all` takes all, or fails.",
    )
}

fn silent((conn, _other): Ends, story: &mut Story) -> Outcome {
    conn.socket.set_read_timeout(Some(PAUSE)).expect("the timeout is not zero");
    story.push(format!("The other side hangs. The socket's read times out after {PAUSE:?}."));
    match start_receiving(conn, 1).recv_timeout(PATIENCE) {
        Ok(Err(Error::Io(_))) => Ok(()),
        Ok(result) => broken(NETWORK, format!("receive returns {result:?}.")),
        Err(RecvTimeoutError::Disconnected) => panicked(),
        Err(RecvTimeoutError::Timeout) => broken(
            NETWORK,
            "receive ignores the timeout, so a client would stay with a hung server. Read again only after `Interrupted`.",
        ),
    }
}
