//! The released error of an operator's request, and the functions that return it. The program has [`QueryError`], which keeps the cause.

use std::io;

use crate::client::{Operator, QueryError};
use crate::domain::content::{AccountContent, ErrorContent, MemberContent, MemberList};
use crate::error::StartError;
use crate::network::tls::ClientTls;

/// Why a request was not answered.
#[derive(Debug, thiserror::Error)]
pub enum AskError {
    /// No server replied, or the reply was invalid.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The server refused the request.
    #[error("{}", .0.reason)]
    Refused(ErrorContent),
}

impl From<AskError> for StartError {
    fn from(error: AskError) -> Self {
        Self::Other(error.to_string())
    }
}

pub(super) fn released(error: QueryError) -> AskError {
    match error {
        QueryError::Io(error) => AskError::Io(error),
        QueryError::Refused(reply) => AskError::Refused(reply.into()),
    }
}

/// Asks the server at `address` to list or change accounts, as a new [`Operator`].
pub fn ask_accounts(
    address: &str,
    request: &AccountContent,
    tls: Option<&ClientTls>,
) -> Result<AccountContent, AskError> {
    Operator::default().ask_accounts(address, request, tls)
}

impl Operator {
    /// Asks the server at `address` for the members of the cluster, or to add or remove one. It answers with the resulting
    /// members. Where the cluster has a key, `tls` must have it for a change. Blocks for a few seconds at most.
    pub fn ask_members(
        &mut self,
        address: &str,
        request: &MemberContent,
        tls: Option<&ClientTls>,
    ) -> Result<MemberList, AskError> {
        self.members(address, request, tls).map_err(released)
    }

    /// Asks the server at `address` to list or change accounts. If the cluster has a key, `tls` must have it, too; otherwise the
    /// server must be on this machine. Blocks for a few seconds at most.
    pub fn ask_accounts(
        &mut self,
        address: &str,
        request: &AccountContent,
        tls: Option<&ClientTls>,
    ) -> Result<AccountContent, AskError> {
        self.accounts(address, request, tls).map_err(released)
    }
}
