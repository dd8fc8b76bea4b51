//! Checks that every class, field, method and relation of the class diagram exists under its name. A missing one breaks the compilation, or
//! is missing from the tables in `docs/internals/class-diagram.md`. Private items are in `src/server/tests/class_diagram.rs`.

use std::collections::BTreeMap;
use std::net::TcpStream;
use std::ops::ControlFlow;
use std::sync::Arc;

use indexmap::IndexMap;
use roundtable::client::ChatClient;
use roundtable::domain::{Incarnation, NodeId, RoomId, UserId, VectorClock};
use roundtable::network::{
    ConnId, ConnectionManager, Received, TCPConnection, Transport, UDPHandler,
};
use roundtable::protocol::content::Hello;
use roundtable::protocol::{
    Content, Envelope, Message, PeerMessage, Request, StampedChat, WrittenChat,
};
use roundtable::server::core::Core;
use roundtable::server::core::failure_detector::{DetectorEvent, TimerType};
use roundtable::server::core::neighbours::ServerInfo;
use roundtable::server::core::room::{HoldBackQueue, Room};
use roundtable::server::election::Election;
use roundtable::server::ring::Ring;
use roundtable::server::ring::metadata::HeldRooms;
use roundtable::server::threads::RunningServer;
use roundtable::server::{
    CausalMulticastHandler, ElectionModule, FailureDetector, Flow, MetadataStore, RingNeighbor,
    ServerNode, ServerState, Step,
};
use strum::VariantNames;

const PAGE: &str = include_str!("../docs/internals/class-diagram.md");

/// The source of the diagram, in the language of Mermaid.
fn diagram() -> &'static str {
    let page = include_str!("../textbook/class-diagram.md");
    page.split_once("```mermaid").unwrap().1.split_once("```").unwrap().0
}

/// Each class of the diagram with its members: `send()` for a method, `socket` for a field.
fn classes() -> Vec<(&'static str, Vec<String>)> {
    let classes = diagram().split("    class ").skip(1).map(|class| {
        let (name, rest) = class.split_once(" {").unwrap();
        let members = rest.split('}').next().unwrap().lines().map(str::trim);
        let members = members.filter(|member| !member.is_empty() && !member.starts_with("<<"));
        let members = members.map(|member| match member.split_once('(') {
            Some((method, _)) => format!("{}()", method.trim_start_matches(['+', '-'])),
            None => member.rsplit(' ').next().unwrap().to_string(),
        });
        (name, members.collect())
    });
    // This type has no box in the diagram, but two fields have it.
    classes.chain([("RingNeighbor", Vec::new())]).collect()
}

/// The relations between them, such as `Room *-- VectorClock`.
fn relations() -> Vec<&'static str> {
    let arrows = [" *-- ", " o-- ", " ..> "];
    let lines = diagram().lines().filter(|line| arrows.iter().any(|arrow| line.contains(arrow)));
    lines.map(|line| line.split(" : ").next().unwrap().trim()).collect()
}

/// Whether the page has a row that begins with `name` and continues with a link.
fn is_told(name: &str) -> bool {
    let row = format!("| `{name}` | ");
    PAGE.lines().any(|line| line.strip_prefix(&row).is_some_and(|rest| rest.contains("`](")))
}

#[test]
fn the_page_tells_where_each_class_and_member_is() {
    assert_eq!((classes().len(), relations().len()), (15, 17));
    for (class, members) in classes() {
        assert!(PAGE.contains(&format!("# {class}\n")), "{class} has no section");
        for member in members {
            let name = format!("{class}.{member}");
            assert!(is_told(&name), "{name} is not in the table of fields and methods");
        }
    }
}

#[test]
fn the_page_tells_nothing_that_the_diagram_has_not() {
    let classes = classes();
    let members = classes
        .iter()
        .flat_map(|(class, members)| members.iter().map(move |member| format!("{class}.{member}")));
    let names = classes.iter().map(|(class, _)| *class).chain(relations()).map(str::to_string);
    let known: Vec<String> = names.chain(members).collect();
    for row in PAGE.lines().filter_map(|line| line.strip_prefix("| `")) {
        let name = row.split('`').next().unwrap_or_default();
        assert!(known.iter().any(|known| known == name), "the diagram has no {name}");
    }
}

#[test]
fn the_page_tells_where_each_relation_is() {
    for relation in relations() {
        assert!(is_told(relation), "{relation} is not in the table of relations");
    }
}

#[test]
fn the_domain_has_the_diagrams_fields_and_methods() {
    let _: fn(Message) -> (String, UserId, RoomId) =
        |msg| (msg.message_id, msg.sender_id, msg.room_id);
    let _: fn(Message) -> Content = |msg| msg.content;
    let _: fn(&Message) -> String = Message::serialize;
    let _: fn(&str) -> Result<Envelope, _> = Envelope::deserialize;

    // The diagram's `MessageType` is the variant of the content.
    let _: fn(&Request) -> bool = |request| {
        use Request::{Chat, ClientJoin, Discovery, JoinRoom, LeaveRoom};
        matches!(request, ClientJoin(..) | JoinRoom(..) | LeaveRoom(..) | Chat(..) | Discovery)
    };
    let _: fn(&PeerMessage) -> bool = |content| {
        use PeerMessage::{Election, Heartbeat, MetadataUpdate, Sync};
        matches!(content, Election(..) | Heartbeat(..) | Sync(..) | MetadataUpdate(..))
    };
    let (_, names) = &classes()[1];
    let (of_clients, of_servers) = names.split_at(5);
    assert_eq!(names.len(), 9);
    assert!(of_clients.iter().all(|name| Request::VARIANTS.contains(&name.as_str())));
    assert!(of_servers.iter().all(|name| PeerMessage::VARIANTS.contains(&name.as_str())));

    let _: fn(VectorClock) -> BTreeMap<Incarnation, u64> = |clock| clock.timestamps;
    let _: fn(&VectorClock) -> VectorClock = VectorClock::copy;
    let _: fn(&mut VectorClock, &Incarnation) -> u64 = VectorClock::increment;
    let _: fn(&mut VectorClock, &VectorClock) = VectorClock::merge;
    let _: fn(&VectorClock, &VectorClock) -> Option<std::cmp::Ordering> = VectorClock::compare;
    let _: fn(&VectorClock, &VectorClock, &Incarnation) -> bool = VectorClock::is_causally_ready;

    let _: fn(Room) -> (RoomId, Vec<String>) = |room| (room.room_id, room.client_ids);
    let _: fn(Room) -> roundtable::server::core::room::History = |room| room.message_history;
    let _: fn(Room) -> HoldBackQueue = |room| room.hold_back_queue;
    let _: fn(Room) -> Option<NodeId> = |room| room.host;
    let _: fn(&Room) -> Room = Room::copy;
    let _: fn(&mut Room, &str) -> bool = Room::add_client;
    let _: fn(&mut Room, &str) -> bool = Room::remove_client;
    let _: fn(&mut Room, &StampedChat, &WrittenChat) -> Option<usize> = Room::add_message;
}

#[test]
fn the_network_has_the_diagrams_fields_and_methods() {
    type Listen = fn(&Arc<ConnectionManager>, &Arc<TCPConnection>, Callback) -> Started;
    type Callback = fn(Received) -> ControlFlow<()>;
    type Started = std::io::Result<()>;
    type Connected = std::io::Result<Arc<TCPConnection>>;

    let _: fn(&UDPHandler, &Envelope, u16) = UDPHandler::broadcast;
    let _ = |udp: &UDPHandler, stop: &crossbeam_channel::Receiver<()>| {
        udp.listen(stop, |_msg, _from| ControlFlow::Break(()));
    };

    let _: fn(&TCPConnection) -> &TcpStream = TCPConnection::socket;
    let _: fn(&TCPConnection, &Message<Request>) = TCPConnection::send;
    let _: fn(&TCPConnection) -> Result<Option<Envelope>, _> = TCPConnection::receive;
    let _: fn(&TCPConnection) = TCPConnection::close;
    let _: fn(&TCPConnection, usize) -> std::io::Result<Vec<u8>> = TCPConnection::recv_exact;

    let _: fn(&ConnectionManager, &NodeId) -> Option<Arc<TCPConnection>> = ConnectionManager::peer;
    let _: fn(&ConnectionManager, &str) -> Option<Arc<TCPConnection>> = ConnectionManager::client;
    let _: fn(&ConnectionManager, &str, u16) -> Connected = ConnectionManager::connect_to;
    let _: fn(&ConnectionManager, TcpStream) -> Connected = ConnectionManager::wrap_socket;
    let _: Listen = ConnectionManager::listen_to_connection;
    let _: fn(&ConnectionManager, &NodeId, &Message<PeerMessage>) = ConnectionManager::send_to_node;
    let _: fn(&ConnectionManager, &Message<PeerMessage>) = ConnectionManager::broadcast_to_all;
}

#[test]
fn the_server_node_has_the_diagrams_fields_and_methods() {
    type Neighbor = Option<RingNeighbor>;
    type HandleJoin = fn(&mut Core, ConnId, std::net::SocketAddr, Option<String>, &Step<'_>);

    let _: fn(ServerNode) -> (NodeId, String, u16) =
        |node| (node.core.server_id, node.core.ip_address, node.core.port);
    let _: fn(&ServerNode) -> Option<NodeId> = ServerNode::leader_id;
    let _: fn(ServerNode) -> [Neighbor; 2] =
        |node| [node.core.left_neighbor, node.core.right_neighbor];
    let _: fn(&ServerNode) -> usize = ServerNode::number_of_rooms;
    let _: fn(ServerNode) -> BTreeMap<NodeId, ServerInfo> = |node| node.core.servers;
    let _: fn(ServerNode) -> IndexMap<RoomId, Room> = |node| node.core.managed_rooms;

    let _: fn(ServerNode, _) -> Result<RunningServer, _> = ServerNode::start;
    let _: fn(&mut Core, &Step<'_>) = Core::start_failure_detection;
    let _: fn(ServerNode, _, &crossbeam_channel::Receiver<()>) -> Result<(), _> = ServerNode::run;
    let _: for<'a> fn(&'a mut Core, &str) -> &'a mut Room = Core::create_room;
    let _: HandleJoin = Core::handle_join;
    let _: fn(&mut ServerNode, ConnId, &Envelope, &Step<'_>) -> Flow = ServerNode::process_message;
    let _: fn(&mut Core, &Envelope, std::net::SocketAddr, &Step<'_>) = Core::handle_udp_message;
    let _: fn(&Core, &NodeId) -> (Neighbor, Neighbor) = Core::get_neighbors;
    let _: for<'a> fn(&'a mut Core, &Hello) -> &'a mut ServerInfo = Core::update_neighbour_id;

    let names = ["LOOKING", "FOLLOWER", "LEADER", "ELECTION_IN_PROGRESS"];
    let states = [
        ServerState::Looking,
        ServerState::Follower,
        ServerState::Leader,
        ServerState::ElectionInProgress,
    ];
    assert_eq!(states.map(|state| state.to_string()), names);
}

#[test]
fn the_parts_of_the_server_have_the_diagrams_fields_and_methods() {
    let _: fn(&ElectionModule) -> u32 = ElectionModule::k;
    let _: fn(&ElectionModule) -> u32 = ElectionModule::reply_counter;
    let _: fn(&ElectionModule, &NodeId, u32, u64, _) -> Message<PeerMessage> =
        ElectionModule::construct_election_message;
    let _: fn(&ElectionModule, &NodeId, u32, u64, _) -> Message<PeerMessage> =
        ElectionModule::construct_reply_message;
    let _: fn(&ElectionModule, &NodeId, _) -> Message<PeerMessage> =
        ElectionModule::construct_leader_announcement_message;
    let _: fn(&Message<PeerMessage>) -> Option<_> = ElectionModule::parse_message;
    let _: fn(&mut ElectionModule, &Message<PeerMessage>, _, &dyn Transport) =
        Election::handle_message;
    let _: fn(&mut ElectionModule, _, &dyn Transport) = Election::start_election;

    let _: [TimerType; 2] = [TimerType::Server, TimerType::Client];
    let _: fn(&mut FailureDetector, &dyn Transport, _, _) = FailureDetector::send_heartbeat;
    let _: fn(&mut FailureDetector, _) = FailureDetector::start_monitoring;
    let _: fn(&mut FailureDetector, &str, TimerType, _) -> Option<DetectorEvent> =
        FailureDetector::reset_timer;
    let _: fn(&mut FailureDetector, &str, TimerType) -> Option<DetectorEvent> =
        FailureDetector::on_failure_detected;
    let _: fn(&mut FailureDetector, _) -> Vec<DetectorEvent> = FailureDetector::check_timeouts;

    let _: fn(&MetadataStore) -> &BTreeMap<RoomId, NodeId> = MetadataStore::room_locations;
    let _: fn(&mut MetadataStore, &Message<PeerMessage>, _, &dyn Transport) -> Vec<RoomId> =
        MetadataStore::handle_message;
    let _: fn(&mut MetadataStore, &str, &NodeId, &dyn Transport) -> Vec<RoomId> =
        MetadataStore::update_metadata;
    let _: fn(&MetadataStore, &NodeId, &dyn HeldRooms, &dyn Transport) =
        MetadataStore::sync_with_leader;

    let _: fn(&mut CausalMulticastHandler, &Message, &mut Room, &Step<'_>) -> _ =
        CausalMulticastHandler::handle_chat_message;
    let _: fn(&mut CausalMulticastHandler, &StampedChat, &[u8], &dyn Transport) =
        CausalMulticastHandler::multicast;
}

#[test]
fn the_client_has_the_diagrams_fields_and_methods() {
    let _: fn(&ChatClient) -> String = ChatClient::client_id;
    let _: fn(&ChatClient) -> &str = ChatClient::username;
    let _: fn(&ChatClient) -> Option<Arc<TCPConnection>> = ChatClient::server_connection;
    let _: fn(&ChatClient, &str, u16) -> Result<(), _> = ChatClient::start;
    let _ = |client: &ChatClient| client.discover_server(5007, |_| ControlFlow::Break(()));
    let _: fn(&ChatClient, &str) = ChatClient::join_room;
    let _: fn(&ChatClient, &str, &str) -> Result<String, _> = ChatClient::send_message;
    let _: fn(&ChatClient, Envelope) = ChatClient::receive_message;
}

#[test]
fn each_whole_of_the_diagram_leads_to_its_part() {
    let _: fn(&Message) -> Option<&VectorClock> = |msg| msg.vector_clock.as_ref();
    let _: fn(&Message<Request>) -> &Request = |msg| &msg.content;
    let _: fn(&Room) -> &VectorClock = |room| &room.clock;
    let _: fn(&Room) -> Option<Message> = |room| room.message_history.get(0);
    let _: fn(&RunningServer) -> &ConnectionManager = RunningServer::connection_manager;
    let _: fn(&ServerNode) -> &dyn Election = |node| &*node.election_module;
    let _: fn(&ServerNode) -> &FailureDetector = |node| &node.failure_detector;
    let _: fn(&Ring) -> &MetadataStore = |ring| &ring.metadata_store;
    let _: fn(&Ring) -> &CausalMulticastHandler = |ring| &ring.causal_multicast_handler;
    let _: fn(&ServerNode) -> Option<&Room> = |node| node.managed_rooms.values().next();
    let _: fn(&RunningServer) -> Option<&UDPHandler> = RunningServer::udp_handler;
    let _: fn(&ServerNode) -> ServerState = ServerNode::state;
    let _: fn(&ConnectionManager, ConnId) -> Option<Arc<TCPConnection>> =
        ConnectionManager::connection;
    let _: fn(&ChatClient) -> &ConnectionManager = ChatClient::connection_manager;
    let _: fn(&ChatClient) -> VectorClock = ChatClient::vector_clock;
    let _: fn(&ChatClient) -> &UDPHandler = ChatClient::udp_handler;
    // `..>` means that the handler borrows the room for one call, as above.
    let _: fn(&mut CausalMulticastHandler, &Message, &mut Room, &Step<'_>) -> _ =
        CausalMulticastHandler::handle_chat_message;
}
