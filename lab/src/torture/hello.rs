//! Finds out which server dials, from the HELLO in its first frame.
//!
//! With TLS a proxy cannot read the HELLO. Then it asks Linux which process has the other end of the connection.

use std::fs;
use std::io::{self, ErrorKind, Read};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;

use roundtable::protocol::Envelope;
use roundtable::protocol::content::Hello;

/// The longest first frame that may be a HELLO, in bytes.
const HELLO_BYTES_MAX: u32 = 1 << 20;
/// The first byte of a connection with TLS.
const TLS: u8 = 0x16;

/// Reads the first bytes. Returns them, and the index of the server that dialled; `None` for a client. The servers advertise `fronts`.
pub(super) fn read_first(
    stream: &mut TcpStream,
    fronts: &[SocketAddr],
) -> io::Result<(Vec<u8>, Option<usize>)> {
    let mut bytes = vec![0; 1];
    stream.read_exact(&mut bytes)?;
    if bytes[0] == TLS {
        return Ok((bytes, owner(stream, fronts)?));
    }
    if bytes[0] >= b' ' {
        return Ok((bytes, None));
    }
    bytes.resize(4, 0);
    stream.read_exact(&mut bytes[1..])?;
    let length = bytes.first_chunk().map_or(0, |prefix| u32::from_be_bytes(*prefix));
    if length > HELLO_BYTES_MAX {
        return Ok((bytes, None));
    }
    let start = bytes.len();
    bytes.resize(start + length as usize, 0);
    stream.read_exact(&mut bytes[start..])?;
    let index = Envelope::decode(&bytes[start..]).ok().as_ref().and_then(dialler);
    Ok((bytes, index))
}

/// The index of the server that sent the HELLO `msg`: 0 for `n1`.
fn dialler(msg: &Envelope) -> Option<usize> {
    if msg.type_name() != "HELLO" {
        return None;
    }
    let hello: Hello = msg.content.parse().ok()?;
    let number: usize = hello.id.as_str().strip_prefix('n')?.parse().ok()?;
    number.checked_sub(1)
}

/// The index of the server whose process has the other end of `stream`. Fails if that end is not found, so that no server passes a cut as
/// a client.
fn owner(stream: &TcpStream, fronts: &[SocketAddr]) -> io::Result<Option<usize>> {
    let ports =
        [stream.peer_addr()?, stream.local_addr()?].map(|end| format!(":{:04X}", end.port()));
    let sockets = fs::read_to_string("/proc/net/tcp")?;
    let socket =
        sockets.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
            // The state 01 means connected.
            [_, from, to, "01", _, _, _, _, _, inode, ..]
                if from.ends_with(&ports[0]) && to.ends_with(&ports[1]) =>
            {
                Some(format!("socket:[{inode}]"))
            }
            _ => None,
        });
    let socket = socket.ok_or(ErrorKind::NotConnected)?;
    let server_with_socket = |process: &Path| {
        let command = fs::read_to_string(process.join("cmdline")).ok()?;
        let advertises = |front| command.contains(&format!("--advertise\0{front}\0"));
        let place = fronts.iter().position(advertises)?;
        let files = fs::read_dir(process.join("fd")).ok()?.flatten();
        let mut files = files.filter_map(|file| fs::read_link(file.path()).ok());
        files.any(|file| file == Path::new(&socket)).then_some(place)
    };
    Ok(fs::read_dir("/proc")?.flatten().find_map(|process| server_with_socket(&process.path())))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::io::Write;
    use std::net::TcpListener;
    use std::process::Command;

    use super::*;

    #[test]
    fn a_server_that_dials_with_tls_is_told_from_a_client() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let fronts = ["127.0.0.1:1".parse().unwrap(), address];
        let dialler = || read_first(&mut listener.accept().unwrap().0, &fronts).unwrap();

        let dials =
            format!("exec 3<>/dev/tcp/127.0.0.1/{}; printf '\\x16' >&3; read <&3", address.port());
        let flags = ["-c", &dials, "--advertise", &address.to_string()];
        let mut server = Command::new("bash").args(flags).spawn().unwrap();
        assert_eq!(dialler(), (vec![TLS], Some(1)));
        server.wait().unwrap();

        let mut client = TcpStream::connect(address).unwrap();
        client.write_all(&[TLS]).unwrap();
        assert_eq!(dialler(), (vec![TLS], None));
    }
}
