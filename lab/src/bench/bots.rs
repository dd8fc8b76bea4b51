//! Bots for `bench team --bots`. Each is a member of two rooms, has Socket Mode over TLS, and acknowledges each event.

use std::io;
use std::net::{SocketAddr, TcpStream};
use std::thread::JoinHandle;

use roundtable::network::tls::ClientTls;
use roundtable::protocol::content::{AccountContent, NewToken};
use rustls::{ClientConnection, StreamOwned};
use serde_json::{Value, json};
use tungstenite::{Message, WebSocket};

use super::dialect::web_socket::token_of;
use crate::local_cluster::LocalCluster;

const ROOMS_OF_BOT: usize = 2;

pub(super) fn name_of(number: usize) -> String {
    format!("bot{number}")
}

/// Connects the bot `number`, whose account exists. Its thread ends with the server, and returns how many events it has got.
pub(super) fn connect(
    number: usize,
    cluster: &LocalCluster,
    rooms: &[String],
    tls: &ClientTls,
) -> io::Result<JoinHandle<u64>> {
    let (name, server) = (name_of(number), &cluster.servers()[number % cluster.servers().len()]);
    let (token, address) = (token_of(&name), server.address());
    let request = AccountContent::Token {
        name: name.parse().map_err(|_| io::Error::other("no name"))?,
        token: NewToken { id: token.id(), lasts_ms: None },
    };
    server.ask_accounts(&request).map_err(io::Error::other)?;
    let agent: ureq::Agent = ureq::Agent::config_builder().proxy(None).build().into();
    let bearer = format!("Bearer {}", token.reveal());
    for room in rooms.iter().cycle().skip(number * ROOMS_OF_BOT).take(ROOMS_OF_BOT) {
        let join = agent.put(format!("http://{address}/api/v1/rooms/{room}/membership"));
        join.header("Authorization", &bearer).send_empty().map_err(io::Error::other)?;
    }
    let open = agent.post(format!("http://{address}/api/apps.connections.open"));
    let answer = open.header("Authorization", &bearer).send_empty().map_err(io::Error::other)?;
    let answer: Value = serde_json::from_reader(answer.into_body().into_reader())?;
    let socket = dial(answer["url"].as_str().unwrap_or_default(), address, tls)?;
    std::thread::Builder::new().name(name).spawn(move || acknowledge_all(socket))
}

type Socket = WebSocket<StreamOwned<ClientConnection, TcpStream>>;

fn dial(url: &str, address: SocketAddr, tls: &ClientTls) -> io::Result<Socket> {
    let session =
        ClientConnection::new(tls.config(), address.ip().into()).map_err(io::Error::other)?;
    let opened = tungstenite::client(url, StreamOwned::new(session, TcpStream::connect(address)?));
    Ok(opened.map_err(|error| io::Error::other(error.to_string()))?.0)
}

fn acknowledge_all(mut socket: Socket) -> u64 {
    let mut count = 0;
    while let Ok(frame) = socket.read() {
        let envelope: Value = serde_json::from_slice(&frame.into_data()).unwrap_or_default();
        if let Some(id) = envelope.get("envelope_id") {
            count += 1;
            // If this fails, the next read fails, too.
            let _ = socket.send(Message::text(json!({ "envelope_id": id }).to_string()));
        }
    }
    count
}
