//! The addresses of this machine: which to advertise, and where to broadcast.

use std::net::{IpAddr, Ipv4Addr, UdpSocket};

use if_addrs::{IfAddr, Interface};

/// The address at which others reach a server that listens on `wildcard`, the address for all interfaces. It is the source
/// address of the route to the outside or, without such a route, the address of an interface. `None` when there is only loopback.
pub fn outward_ip(wildcard: IpAddr) -> Option<IpAddr> {
    routed_ip(wildcard).or_else(|| {
        let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
        interface_ip(&interfaces, wildcard)
    })
}

/// Whether `ip` is an address of this machine. True if that cannot be determined.
pub fn has_address(ip: IpAddr) -> bool {
    if_addrs::get_if_addrs().map_or(true, |all| all.iter().any(|interface| interface.ip() == ip))
}

/// The source address of the route to the outside, if there is a route.
fn routed_ip(wildcard: IpAddr) -> Option<IpAddr> {
    // Connecting a UDP socket sends nothing; it only selects a route. The addresses are reserved for documentation.
    let outside = if wildcard.is_ipv4() { "192.0.2.1:9" } else { "[2001:db8::1]:9" };
    let socket = UdpSocket::bind((wildcard, 0)).ok()?;
    socket.connect(outside).ok()?;
    let ip = socket.local_addr().ok()?.ip();
    (!ip.is_unspecified() && !ip.is_loopback()).then_some(ip)
}

/// The first address of an interface that is up, of the same version as `wildcard`.
fn interface_ip(interfaces: &[Interface], wildcard: IpAddr) -> Option<IpAddr> {
    let usable = interfaces.iter().filter(|interface| {
        interface.is_oper_up() && !interface.is_loopback() && !interface.is_link_local()
    });
    usable.map(Interface::ip).find(|ip| ip.is_ipv4() == wildcard.is_ipv4())
}

/// The broadcast address of each network that this machine is in. 255.255.255.255 would not do: it leaves by one
/// interface only, and by none without a default route.
pub(crate) fn broadcast_addresses() -> Vec<Ipv4Addr> {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    let mut found: Vec<Ipv4Addr> = interfaces.iter().filter_map(broadcast_of).collect();
    found.sort_unstable();
    found.dedup();
    found
}

/// The broadcast address of the interface's network: its last address. Networks of one or two addresses have none.
fn broadcast_of(interface: &Interface) -> Option<Ipv4Addr> {
    match &interface.addr {
        IfAddr::V4(own) if !own.is_loopback() && own.netmask.to_bits().count_zeros() > 1 => {
            Some(Ipv4Addr::from_bits(own.ip.to_bits() | !own.netmask.to_bits()))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use if_addrs::{IfOperStatus, Ifv4Addr};

    use super::*;

    fn interface(ip: [u8; 4], prefixlen: u8, oper_status: IfOperStatus) -> Interface {
        let netmask =
            Ipv4Addr::from_bits(u32::MAX.checked_shl(32 - u32::from(prefixlen)).unwrap_or(0));
        let addr = IfAddr::V4(Ifv4Addr { ip: ip.into(), netmask, prefixlen, broadcast: None });
        let name = "eth0".into();
        Interface { name, addr, index: None, oper_status, is_p2p: false, mac_addr: None }
    }

    #[test]
    fn without_a_route_the_address_of_an_interface_that_is_up_is_told() {
        let up = || IfOperStatus::Up;
        let all = [
            interface([127, 0, 0, 1], 8, up()),
            interface([169, 254, 0, 9], 16, up()),
            interface([172, 17, 0, 1], 16, IfOperStatus::Unknown),
            interface([10, 9, 0, 1], 24, up()),
        ];
        let wildcard = Ipv4Addr::UNSPECIFIED.into();
        assert_eq!(interface_ip(&all, wildcard), Some([10, 9, 0, 1].into()));
        assert_eq!(interface_ip(&all[..3], wildcard), None);
        assert_eq!(interface_ip(&all, std::net::Ipv6Addr::UNSPECIFIED.into()), None);
    }

    #[test]
    fn each_network_has_its_own_broadcast_address() {
        let broadcast = |ip, prefix| broadcast_of(&interface(ip, prefix, IfOperStatus::Up));
        assert_eq!(broadcast([10, 9, 0, 1], 24), Some([10, 9, 0, 255].into()));
        assert_eq!(broadcast([10, 9, 0, 1], 12), Some([10, 15, 255, 255].into()));
        assert_eq!(broadcast([10, 9, 0, 1], 31), None);
        assert_eq!(broadcast([127, 0, 0, 1], 8), None);
    }
}
