//! What the answers of a store mean. Elements are found by their local names, because the namespace differs between makers.

use std::collections::BTreeMap;
use std::time::Duration;

use percent_encoding::percent_decode_str;
use roxmltree::{Document, Node};
use ureq::Body;
use ureq::http::Response;

use super::WHO;
use crate::network::http_client::{Failure, header};

/// The longest document, in bytes. A page has 1,000 keys of at most 1 KiB, which encoding may triple.
const BYTES_MAX: u64 = 4 << 20;
/// Stores refuse a signature when the clocks differ by 15 minutes, and some earlier.
const CLOCK_ERROR_MAX: Duration = Duration::from_mins(5);
/// The codes after which a repeat may succeed, whatever their status is.
const TEMPORARY: [&str; 5] =
    ["BadDigest", "IncompleteBody", "OperationAborted", "RequestTimeout", "SlowDown"];

/// The text of the child `name` of `node`.
pub(super) fn text<'a>(node: Node<'a, '_>, name: &str) -> Option<&'a str> {
    node.children().find(|it| it.tag_name().name() == name)?.text()
}

/// What `take` finds in the document of `answer`, whose root must be `wanted`.
pub(super) fn read<T>(
    answer: Response<Body>,
    wanted: &str,
    take: impl FnOnce(Node) -> Option<T>,
) -> Result<T, Failure> {
    let body = answer.into_body().into_with_config().limit(BYTES_MAX).read_to_vec();
    let body = body.map_err(|error| Failure::unanswered(WHO, error))?;
    let body = String::from_utf8_lossy(&body);
    let invalid = || format!("{WHO} has sent no valid {wanted}; check --s3-endpoint");
    // A store that needs long sends 200 and spaces, and only then the result or an error.
    let document = Document::parse(body.trim_start()).map_err(|_| Failure::temporary(invalid()))?;
    let root = document.root_element();
    match root.tag_name().name() {
        name if name == wanted => take(root).ok_or_else(|| Failure::permanent(invalid())),
        "Error" => Err(Failure::temporary(format!("{WHO} fails ({})", word(text(root, "Code"))))),
        _ => Err(Failure::permanent(invalid())),
    }
}

/// The first word of `text`. No more of a refusal is shown, since it may quote the request.
fn word(text: Option<&str>) -> String {
    let is_plain = |c: &char| c.is_ascii_alphanumeric() || "-_".contains(*c);
    text.unwrap_or_default().chars().take_while(is_plain).take(64).collect()
}

/// The failure that `answer` reports, with the flag that may mend it. The request was for the `bucket` itself, or for an object.
pub(super) fn refusal(
    answer: Response<Body>,
    bucket: &rusty_s3::Bucket,
    is_for_bucket: bool,
) -> Failure {
    let (own_region, name) = (bucket.region(), bucket.name());
    let names_bucket_twice =
        is_for_bucket && bucket.base_url().path().ends_with(&format!("/{name}/{name}/"));
    let date = jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(header(&answer, "date"));
    let is_clock_wrong = date.is_ok_and(|date| {
        date.duration_until(jiff::Timestamp::now()).unsigned_abs() > CLOCK_ERROR_MAX
    });
    let mut failure = Failure::refused(WHO, &answer);
    let of_header = word(Some(header(&answer, "x-amz-bucket-region")));
    let fields = read(answer, "Error", |root| {
        let message = text(root, "Message").unwrap_or_default().to_lowercase();
        Some((word(text(root, "Code")), word(text(root, "Region")), message))
    });
    let (code, of_body, message) = fields.unwrap_or_default();
    if TEMPORARY.contains(&&*code) {
        failure.pause.get_or_insert(Duration::ZERO);
    }
    let region = [of_header, of_body].into_iter().find(|it| !it.is_empty() && it != own_region);
    let hint = match (failure.status, &*code, &region) {
        (_, "ExpiredToken" | "InvalidToken" | "InvalidTokenId", _) => {
            "; renew the session token in --s3-credentials"
        }
        (_, "InvalidAccessKeyId", _) => "; check --s3-credentials",
        (_, "SignatureDoesNotMatch", _) => "; check --s3-credentials and --s3-region",
        (_, "RequestTimeTooSkewed", _) => "; check the clock of this machine",
        // For a signed URL, stores report a wrong clock only as a denied access.
        (Some(403), ..) if is_clock_wrong => {
            "; the clocks of this machine and of the store differ by more than 5 minutes"
        }
        (Some(404), ..) if names_bucket_twice => "; leave the bucket's name out of --s3-endpoint",
        (Some(300..=400), _, Some(region)) => {
            &format!("; give --s3-region {region}, and the --s3-endpoint of that region")
        }
        _ if message.contains("virtual") => "; give --s3-addressing host",
        (Some(300..400), ..) => "; check --s3-region, --s3-endpoint and --s3-addressing",
        _ if code.starts_with("Authorization") || message.contains("region") => {
            "; check --s3-region"
        }
        _ => "",
    };
    if !code.is_empty() {
        failure.reason.extend([" (", &code, ")"]);
    }
    failure.reason += hint;
    failure
}

/// A part of a list.
pub(super) struct Page {
    /// By key.
    pub(super) sizes: BTreeMap<String, u64>,
    /// The parameter that asks for the next page.
    pub(super) next: Option<(&'static str, String)>,
}

impl Page {
    pub(super) fn of(root: Node) -> Option<Self> {
        let is_encoded = text(root, "EncodingType") == Some("url");
        let object = |node| {
            let mut key = text(node, "Key")?.to_string();
            if is_encoded {
                key = percent_decode_str(&key.replace('+', " ")).decode_utf8_lossy().into();
            }
            // Some stores give no size for a folder.
            let size = text(node, "Size").or(key.ends_with('/').then_some("0"))?;
            Some((key, size.trim().parse().ok()?))
        };
        let objects = root.children().filter(|it| it.tag_name().name() == "Contents");
        let sizes: BTreeMap<String, u64> = objects.map(object).collect::<Option<_>>()?;
        let goes_on = text(root, "IsTruncated").map(|it| it.trim().eq_ignore_ascii_case("true"));
        let next = match (goes_on, text(root, "NextContinuationToken")) {
            (Some(false), _) | (None, None) => None,
            (_, Some(token)) => Some(("continuation-token", token.into())),
            // This store knows only the first version of lists.
            (Some(true), None) => Some(("marker", sizes.last_key_value()?.0.clone())),
        };
        Some(Self { sizes, next })
    }
}
