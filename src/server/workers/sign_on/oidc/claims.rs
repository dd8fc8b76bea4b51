//! Whether a JWT of the provider counts.

use data_encoding::BASE64URL_NOPAD;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{AlgorithmFamily, DecodingKey, Validation};
use serde::Deserialize;
use serde_json::Value;

use super::person::listed;
use crate::domain::provider::{ProviderSettings, Rejection};

const KEYS_MAX: usize = 32;
/// No token gives a longer login, in seconds.
const LASTS_MAX: u64 = 366 * 24 * 60 * 60;
/// Anybody can have an account there under a verified address of any domain. Only the claim `hd` shows that a company manages it.
pub(super) const GOOGLE: &str = "https://accounts.google.com";

/// What a token is given for.
#[derive(Clone, Copy)]
pub(super) enum Purpose<'a> {
    /// An ID token, which must have this nonce.
    Login(&'a str),
    /// User info that the provider signs.
    Info,
    /// An access token for `--oidc-audience`.
    Access,
    /// One of the further issuer and audience.
    Program { issuer: &'a str, audience: &'a str },
}

impl<'a> Purpose<'a> {
    /// That of a program's `jwt`. Its unchecked claims only choose the rules that it must then pass.
    pub(super) fn of_bearer(settings: &'a ProviderSettings, jwt: &str) -> Self {
        let Some((issuer, audience)) = &settings.programs else { return Self::Access };
        let claims = unchecked(jwt);
        let is_meant = claims["iss"] == **issuer
            && (*issuer != settings.issuer || texts(&claims["aud"]).contains(&&**audience));
        if is_meant || settings.audience.is_none() {
            Self::Program { issuer, audience }
        } else {
            Self::Access
        }
    }

    pub(super) fn issuer(self, settings: &'a ProviderSettings) -> &'a str {
        if let Self::Program { issuer, .. } = self { issuer } else { &settings.issuer }
    }
}

fn unchecked(jwt: &str) -> Value {
    let json = jwt.split('.').nth(1).and_then(|it| BASE64URL_NOPAD.decode(it.as_bytes()).ok());
    serde_json::from_slice(&json.unwrap_or_default()).unwrap_or_default()
}

/// The public keys for signatures in a key `set`. Those of unknown kinds are skipped.
pub(super) fn keys_in(set: &Value) -> Vec<Jwk> {
    let keys = set["keys"].as_array().into_iter().flatten();
    let public = keys.filter(|key| key["use"] != "enc" && key["kty"] != "oct");
    public.filter_map(|key| Jwk::deserialize(key).ok()).take(KEYS_MAX).collect()
}

/// The texts in a claim that is one text or a list.
pub(super) fn texts(claim: &Value) -> Vec<&str> {
    let items = claim.as_array().map_or(std::slice::from_ref(claim), Vec::as_slice);
    items.iter().filter_map(Value::as_str).collect()
}

/// The claims of `jwt`, or why it is refused. `None` if none of the `keys` has signed it.
pub(super) fn check(
    settings: &ProviderSettings,
    keys: &[Jwk],
    jwt: &str,
    purpose: Purpose,
) -> Result<Option<Value>, Rejection> {
    let (audience, flag) = match (purpose, &settings.audience) {
        (Purpose::Login(_) | Purpose::Info, _) => (&*settings.client_id, "--oidc-client-id"),
        (Purpose::Program { audience, .. }, _) => (audience, "--oidc-program-audience"),
        (Purpose::Access, Some(audience)) => (&**audience, "--oidc-audience"),
        (Purpose::Access, None) => return Err("this server takes no JWTs (--oidc-audience)".into()),
    };
    let header = jsonwebtoken::decode_header(jwt).ok();
    let header = header.filter(|it| it.alg.family() != AlgorithmFamily::Hmac);
    let header = header.ok_or("the token is no JWT with one of the algorithms RS256 to RS512, PS256 to PS512, ES256, ES384 and EdDSA")?;
    let mut rules = Validation::new(header.alg);
    rules.set_required_spec_claims(match purpose {
        Purpose::Info => &["sub"][..],
        _ => &["iss", "sub", "aud", "exp"],
    });
    rules.set_audience(&[audience]);
    match purpose.issuer(settings) {
        GOOGLE => rules.set_issuer(&[GOOGLE, "accounts.google.com"]),
        issuer => rules.set_issuer(&[issuer]),
    }
    rules.validate_nbf = true;
    let named = keys.iter().filter(|key| header.kid.is_none() || key.common.key_id == header.kid);
    for key in named.filter_map(|key| DecodingKey::from_jwk(key).ok()) {
        let error = match jsonwebtoken::decode::<Value>(jwt, &key, &rules) {
            Ok(token) => return Ok(Some(token.claims)),
            Err(error) => error,
        };
        let reason = match error.kind() {
            ErrorKind::InvalidIssuer if matches!(purpose, Purpose::Program { .. }) => {
                "the token's issuer is not --oidc-program-issuer".into()
            }
            ErrorKind::InvalidIssuer => "the token's issuer is not --oidc-issuer".into(),
            ErrorKind::InvalidAudience => format!("the token's audience is not {flag}"),
            ErrorKind::ExpiredSignature => "the token has expired".into(),
            ErrorKind::ImmatureSignature => "the token is not valid yet; check the clocks".into(),
            ErrorKind::MissingRequiredClaim(claim) | ErrorKind::InvalidClaimFormat(claim) => {
                format!("the token has no valid claim {claim}")
            }
            _ => continue,
        };
        let claims = unchecked(jwt);
        let [issuer, audience] = ["iss", "aud"].map(|claim| listed(&texts(&claims[claim])));
        return Err(Rejection {
            reason,
            found: format!("Issuer: {issuer}. Audience: {audience}."),
            advice: &[],
            text: None,
        });
    }
    Ok(None)
}

/// Checks what the library leaves to its users. Returns how long the login lasts.
pub(super) fn lasts_ms(
    settings: &ProviderSettings,
    claims: &Value,
    purpose: Purpose,
) -> Result<u64, &'static str> {
    let client = &*settings.client_id;
    let is_id_token = texts(&claims["aud"]).contains(&client)
        || claims["typ"] == "ID"
        || matches!(purpose, Purpose::Access)
            && ["nonce", "at_hash"].iter().any(|claim| claims.get(claim).is_some());
    match purpose {
        Purpose::Login(nonce) if claims["nonce"] != nonce => {
            Err("the token's nonce is not that of this login")
        }
        Purpose::Login(_) if claims.get("azp").is_some_and(|party| party != client) => {
            Err("the token was issued to another client")
        }
        Purpose::Login(_) => Ok(settings.login_ms),
        _ if is_id_token => Err("this is an ID token; use an access token"),
        _ => {
            #[expect(clippy::cast_sign_loss, reason = "the library has refused a negative time")]
            let end = claims["exp"].as_f64().unwrap_or_default() as u64;
            let left = end.saturating_sub(jsonwebtoken::get_current_timestamp()).min(LASTS_MAX);
            if left == 0 { Err("the token has expired") } else { Ok(left * 1000) }
        }
    }
}

/// Reads `data` as an address, a key set, a JWT and its claims, for the fuzzer.
#[cfg(any(test, fuzzing))]
pub(crate) fn play(data: &[u8]) {
    let (groups, audience) = (vec!["*".into()], Some("chat".into()));
    let settings = ProviderSettings { groups, audience, ..ProviderSettings::default() };
    let (json, text) =
        (serde_json::from_slice(data).unwrap_or_default(), String::from_utf8_lossy(data));
    crate::domain::provider::is_safe_url(&text);
    let _ =
        check(&settings, &keys_in(&json), json["jwt"].as_str().unwrap_or(&text), Purpose::Access);
    let _ = (unchecked(&text), lasts_ms(&settings, &json, Purpose::Access));
    let groups = crate::domain::provider::rejoin_groups(text.split(',').map(String::from));
    assert_eq!(groups.join(","), text);
    let nested = ProviderSettings { groups, groups_claim: "a.b.c".into(), ..settings.clone() };
    for settings in [settings, nested] {
        if let Ok(identity) = super::person::identity_in(&settings, &json, Purpose::Access, 1) {
            assert!(crate::domain::ids::Name::is_valid(&identity.name));
        }
    }
}
