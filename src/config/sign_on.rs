//! The settings for the identity provider.

use std::path::PathBuf;
use std::time::Duration;

use super::{listed, usage};
use crate::domain::checked::NUMBER_MAX;
use crate::domain::input::trim;
use crate::domain::provider::{ProviderSettings, is_safe_url, rejoin_groups};
use crate::error::StartError;
use crate::server::settings::parse_age;
use crate::system::text::read_text;

const SECRET_BYTES_MAX: u64 = 4096;

/// How people log in.
#[derive(clap::Args, Clone, Debug)]
#[command(next_help_heading = "Single sign-on")]
pub(crate) struct SignOnSettings {
    /// Issuer URL of the identity provider for single sign-on (SSO), exactly as in its tokens
    #[arg(long, value_name = "URL")]
    oidc_issuer: Option<String>,
    /// Client id of the chat at the provider
    #[arg(long, value_name = "ID")]
    oidc_client_id: Option<String>,
    /// File with the client secret
    #[arg(long, value_name = "FILE")]
    oidc_secret_file: Option<PathBuf>,
    /// In place of that file.
    #[arg(skip)]
    pub(super) secret_of_chat: Option<crate::domain::SecretText>,
    /// Groups whose members may sign on; * for everybody whom the provider lets through
    #[arg(long, value_name = "GROUP,…", value_delimiter = ',')]
    oidc_groups: Vec<String>,
    /// Domains whose verified e-mail addresses may sign on
    #[arg(long, value_name = "DOMAIN,…", value_delimiter = ',')]
    oidc_domains: Vec<String>,
    /// Claim that lists the groups; use dots for a nested claim
    #[arg(long, value_name = "NAME", default_value = "groups")]
    oidc_groups_claim: String,
    /// Scopes to ask for, besides openid
    #[arg(long, value_name = "SCOPE,…", value_delimiter = ',', default_value = "profile,email")]
    oidc_scopes: Vec<String>,
    /// Time after which a person has to sign on again
    #[arg(long, value_name = "AGE", default_value = "7d", value_parser = parse_age)]
    oidc_login_for: Duration,
    /// Audience of the provider's JWTs with which programs log in [default: no JWT is accepted]
    #[arg(long, value_name = "NAME")]
    oidc_audience: Option<String>,
    /// A second audience for the JWTs of programs; its JWTs may have the form of ID tokens
    #[arg(long, value_name = "NAME")]
    oidc_program_audience: Option<String>,
    /// Issuer of the JWTs for that second audience [default: --oidc-issuer]
    #[arg(long, value_name = "URL")]
    oidc_program_issuer: Option<String>,
}

/// `text` without the spaces around it, unless nothing is left.
fn given(text: Option<impl AsRef<str>>) -> Option<String> {
    Some(trim(text?.as_ref()).to_string()).filter(|text| !text.is_empty())
}

impl SignOnSettings {
    /// Checks them together, and reads the secret.
    pub(crate) fn provider(&self) -> Result<Option<ProviderSettings>, StartError> {
        let (issuer, client_id) =
            (given(self.oidc_issuer.as_ref()), given(self.oidc_client_id.as_ref()));
        // The name of a group may have spaces.
        let groups = rejoin_groups(self.oidc_groups.iter().filter_map(|it| given(Some(it))));
        let (domains, audience) = (listed(&self.oidc_domains), given(self.oidc_audience.as_ref()));
        let programs = self.programs()?;
        let allows_nobody = groups.is_empty() && domains.is_empty();
        let (issuer, client_id) = match (issuer, client_id) {
            (Some(issuer), Some(client_id)) => (issuer, client_id),
            (None, None) if allows_nobody && audience.is_none() && programs.is_none() => {
                return Ok(None);
            }
            _ => {
                return usage(
                    "single sign-on needs both --oidc-issuer and --oidc-client-id".into(),
                );
            }
        };
        let problem = if !is_safe_url(&issuer) || issuer.contains("/.well-known/") {
            "--oidc-issuer is an address with https and without /.well-known/, such as https://id.example.org/realms/team"
        } else if allows_nobody {
            "say who may sign on, with --oidc-groups or --oidc-domains"
        } else if audience.as_ref() == Some(&client_id) {
            "--oidc-audience must differ from --oidc-client-id, or an ID token could be used to log in"
        } else {
            let scopes = listed(&self.oidc_scopes).into_iter().filter(|it| it != "openid");
            return Ok(Some(ProviderSettings {
                issuer,
                client_id,
                secret: self.secret()?,
                scopes: ["openid".into()].into_iter().chain(scopes).collect(),
                groups,
                groups_claim: trim(&self.oidc_groups_claim).into(),
                domains: domains.iter().map(|it| it.trim_start_matches('@').into()).collect(),
                audience,
                programs,
                login_ms: self.oidc_login_for.as_millis().min(NUMBER_MAX.into()) as u64,
            }));
        };
        usage(problem.into())
    }

    /// The further issuer and audience.
    fn programs(&self) -> Result<Option<(String, String)>, StartError> {
        let issuer = given(self.oidc_program_issuer.as_ref());
        let problem = match (issuer, given(self.oidc_program_audience.as_ref())) {
            (None, None) => return Ok(None),
            (Some(_), None) => "--oidc-program-issuer needs --oidc-program-audience",
            (Some(issuer), _) if !is_safe_url(&issuer) || issuer.contains("/.well-known/") => {
                "--oidc-program-issuer is an address with https and without /.well-known/"
            }
            (_, audience) if audience == given(self.oidc_client_id.as_ref()) => {
                "--oidc-program-audience must differ from --oidc-client-id, or an ID token could be used to log in"
            }
            (issuer, Some(audience)) => {
                let issuer = issuer.or_else(|| given(self.oidc_issuer.as_ref()));
                return Ok(Some((issuer.unwrap_or_default(), audience)));
            }
        };
        usage(problem.into())
    }

    fn secret(&self) -> Result<String, StartError> {
        let read = |path: &PathBuf| {
            read_text(path, SECRET_BYTES_MAX)
                .or_else(|error| usage(format!("--oidc-secret-file {}: {error}", path.display())))
        };
        let text = self.oidc_secret_file.as_ref().map(read).transpose()?;
        let text = self.secret_of_chat.clone().map(|it| it.0).or(text).unwrap_or_default();
        let secret = crate::domain::input::secret_file::secret(&text)
            .or_else(|problem| usage(format!("--oidc-secret-file: {problem}")))?;
        given(Some(secret)).ok_or_else(|| {
            StartError::Usage("give the client's secret in --oidc-secret-file".into())
        })
    }
}
