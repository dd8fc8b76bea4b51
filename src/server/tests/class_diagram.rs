//! The private names of the class diagram: what is lost here no longer compiles. `tests/class_diagram.rs` names
//! the public ones, since it sees the crate as others do.

use std::collections::BTreeMap;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;

use indexmap::IndexMap;
use parking_lot::Mutex;

use crate::domain::fast_map::FastHash;
use crate::domain::{Incarnation, NodeId};
use crate::network::{ConnectionManager, TCPConnection, UDPHandler};
use crate::protocol::content::{DiscoveryContent, JoinRoom};
use crate::protocol::{Message, StampedChat};
use crate::server::core::failure_detector::{ClientTimer, ServerTimer};
use crate::server::core::room::Room;
use crate::server::core::{Core, Handled, Incoming};
use crate::server::election::ElectionModule;
use crate::server::ring::multicast::CausalMulticastHandler;
use crate::server::{FailureDetector, ServerNode, Step};

type Connections<K> = Mutex<BTreeMap<K, Arc<TCPConnection>>>;
type HandleJoinRoom = fn(&mut ServerNode, Incoming<'_>, &JoinRoom) -> Handled;
type Deliver = fn(&mut CausalMulticastHandler, &StampedChat, &mut Room, &Step<'_>) -> Option<usize>;
type ServerDiscovery = fn(&mut Core, &DiscoveryContent, Option<&NodeId>, &Step<'_>);
type ClientDiscovery =
    fn(&mut Core, &str, usize, &Message<DiscoveryContent>, SocketAddr, &Step<'_>);

#[test]
fn every_private_method_of_the_class_diagram_has_a_method_of_its_name() {
    let _: fn(&mut Core, &Step<'_>) = Core::broadcast_server_discovery;
    let _: ServerDiscovery = Core::handle_server_discovery;
    let _: ClientDiscovery = Core::handle_client_discovery;
    let _: fn(&Core, &Message<DiscoveryContent>, usize, SocketAddr, &Step<'_>) =
        Core::send_rooms_to_client;
    let _: fn(&mut ServerNode, &Step<'_>) = ServerNode::recompute_ring;
    let _: HandleJoinRoom = ServerNode::handle_join_room;
    let _: Deliver = CausalMulticastHandler::deliver_and_multicast;
    let _: fn(&mut CausalMulticastHandler, &mut Room, (Incarnation, u64), &Step<'_>) =
        CausalMulticastHandler::check_queue_recursively;
}

#[test]
fn every_field_of_the_class_diagram_that_is_private_here_has_its_type() {
    let _: fn(&ElectionModule) -> &NodeId = |module| &module.node;
    let _: fn(&FailureDetector) -> &NodeId = |detector| &detector.node;
    let _: fn(&FailureDetector) -> &BTreeMap<NodeId, ServerTimer> = |d| &d.server_timers;
    let _: fn(&FailureDetector) -> &IndexMap<String, ClientTimer, FastHash> = |d| &d.client_timers;
    let _: fn(&UDPHandler) -> &UdpSocket = |udp| &udp.socket;
    let _: fn(&ConnectionManager) -> &Connections<NodeId> =
        |manager| &manager.active_connections_peer_to_peer;
    let _: fn(&ConnectionManager) -> &Connections<String> =
        |manager| &manager.active_connections_server_to_client;
}
