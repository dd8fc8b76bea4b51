//! The server's threads are the first project, so the handout has them only compiled.

use super::ServerConfig;
use crate::error::{Error, Result};

/// Takes the place of the server.
pub struct ServerNode;

/// The node as its threads would share it.
pub type SharedNode = std::sync::Arc<parking_lot::Mutex<ServerNode>>;

impl ServerNode {
    /// Says where to find a server.
    pub fn start(_: ServerConfig) -> Result<ServerNode> {
        let remedy = "ours is only in bin/, and `make node1` runs yours";
        Err(Error::Invalid(format!("this server is the first project: {remedy}")))
    }

    /// Is never called, because `start` fails.
    pub fn stop(self) -> Result<()> {
        Ok(())
    }
}
