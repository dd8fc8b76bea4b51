//! Three messages pass a relay that cuts the stream into pieces, and drops its last byte.

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use textbook::domain::{Message, MessageType};
use textbook::network::TCPConnection;

pub(crate) fn run(piece: u64) {
    let [(near, relay_in), (relay_out, far)] =
        [(); 2].map(|()| connection().expect("loopback works"));
    thread::spawn(move || {
        let alice = TCPConnection { socket: near };
        for text in ["Lunch?", "At noon?", "Anybody?"] {
            let chat = Message::in_room(MessageType::Chat, "alice", "lobby");
            alice.send(&Message { content: text.into(), ..chat }).expect("the relay reads");
        }
    });
    thread::spawn(move || relay(relay_in, relay_out, piece as usize));
    let bob = TCPConnection { socket: far };
    loop {
        match bob.receive() {
            Ok(message) => println!("bob receives {:?}", message.content),
            Err(error) => return println!("bob gets an error: {error}"),
        }
    }
}

fn connection() -> io::Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    Ok((TcpStream::connect(listener.local_addr()?)?, listener.accept()?.0))
}

fn relay(mut from: TcpStream, mut to: TcpStream, piece: usize) -> io::Result<()> {
    let mut bytes = Vec::new();
    from.read_to_end(&mut bytes)?;
    bytes.pop();
    to.set_nodelay(true)?;
    for piece in bytes.chunks(piece) {
        println!("    {}", piece.escape_ascii().to_string().replace("\\\"", "\""));
        to.write_all(piece)?;
        thread::sleep(Duration::from_millis(30));
    }
    Ok(())
}
