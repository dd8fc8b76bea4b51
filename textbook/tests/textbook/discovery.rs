//! What a suspended server finds when it resumes: many old datagrams, and a table that has changed.

use std::net::{Ipv4Addr, TcpListener};
use std::thread;

use textbook::client::{ChatClient, ClientConfig};
use textbook::domain::{Directory, Discovery, Message, MessageType, Room, ServerInfo};
use textbook::network::UDPHandler;

use crate::cluster::Cluster;
use crate::proxy::Link;

#[test]
fn repeated_datagrams_open_one_connection() {
    let mut cluster = Cluster::start(&["n1"]);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (port, udp) =
        (listener.local_addr().unwrap().port(), UDPHandler::bind(Ipv4Addr::LOCALHOST, 0).unwrap());
    // The warning about the last one shows that the others were handled.
    for id in ["n2", "n2", "n2", "n1"] {
        let (server_id, ip_address) = (id.into(), "127.0.0.1".into());
        let body =
            Discovery::Server(ServerInfo { server_id, ip_address, port, number_of_rooms: 0 });
        let hello = Message::with_body(MessageType::Discovery, id, &body);
        udp.broadcast(&hello, cluster.discovery_port).unwrap();
    }
    let warning = cluster.server("n1").process.sees("choose your own --discovery-port");
    assert!(warning.contains(&format!(":{port} both have this id; stop one")), "{warning}");
    listener.set_nonblocking(true).unwrap();
    assert_eq!(listener.incoming().map_while(Result::ok).count(), 1);
}

#[test]
fn a_client_ignores_the_answer_to_an_earlier_request() {
    let mut cluster = Cluster::start(&["n1"]);
    cluster.kill("n1");
    let (leader, port) = (cluster.spare_ports.remove(0), cluster.discovery_port);
    let answer = move |room: &str| {
        let mut bytes = [0; 1000];
        let mut requests = std::iter::repeat_with(|| {
            let (length, addr) = leader.recv_from(&mut bytes).unwrap();
            String::from_utf8_lossy(&bytes[..length]).contains("alice").then_some(addr)
        });
        let addr = requests.find_map(|it| it).unwrap();
        let body = Discovery::Rooms(Directory { rooms: vec![Room::new(room)], servers: [].into() });
        let msg = Message::with_body(MessageType::Discovery, "n1", &body);
        leader.send_to(msg.serialize().as_bytes(), addr).unwrap();
    };
    let client = ChatClient::new(ClientConfig::new("alice")).unwrap();
    let ask = || client.discover_server(port, |directory| directory.rooms[0].room_id.clone());
    ask().unwrap_err();
    answer("old");
    client.udp_handler.socket.peek_from(&mut [0; 1000]).unwrap();
    client.udp_handler.socket.set_read_timeout(None).unwrap();
    thread::spawn(move || answer("new"));
    assert_eq!(ask().unwrap(), "new");
}

#[test]
fn a_returning_leader_says_that_it_takes_a_room_back() {
    let mut cluster = Cluster::start(&["n1", "n2"]);
    let _alice = cluster.client("alice", Some("n1"));
    cluster.server("n2").process.sees("lobby is hosted by n2");
    cluster.links.set("n1", "n2", Link::Cut);
    cluster.server("n1").process.sees("lobby is hosted by n1");
    cluster.links.set("n1", "n2", Link::Open);
    cluster.server("n2").process.sees("lobby is hosted by n2, although n1 says n1");
}
